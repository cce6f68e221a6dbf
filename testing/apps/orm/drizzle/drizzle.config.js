export default {
  dialect: "postgresql",
  schema: "./schema.js",
  out: "./history",
  dbCredentials: { url: process.env.DATABASE },
};
