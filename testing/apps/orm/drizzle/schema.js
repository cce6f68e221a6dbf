// The schema of both versions of the app. They differ only in the type of the users' key.

import { sql } from "drizzle-orm";
import { integer, pgTable, serial, text, uuid } from "drizzle-orm/pg-core";

export const isNext = process.env.VERSION === "next";

export const users = pgTable("users", {
  id: isNext
    ? uuid("id").primaryKey().default(sql`users_id_uuid_v7_next()`)
    : serial("id").primaryKey(),
  name: text("name").notNull(),
});

export const tickets = pgTable("tickets", {
  id: serial("id").primaryKey(),
  userId: (isNext ? uuid("user_id") : integer("user_id")).references(() => users.id),
});
