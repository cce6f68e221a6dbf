// The routes that deploy.py calls.

import { createServer } from "node:http";
import { eq, sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { isNext, tickets, users } from "./schema.js";

const db = drizzle(process.env.DATABASE);

async function user(id) {
  if (isNext && /^\d+$/.test(id)) {
    const { rows } = await db.execute(
      sql`SELECT new_id FROM idgen_migrate.lookup_users WHERE old_id = ${id}`,
    );
    return { location: `/users/${rows[0].new_id}` };
  }
  const [found] = await db.select().from(users).where(eq(users.id, id));
  const count = await db.$count(tickets, eq(tickets.userId, id));
  return { id: String(found.id), name: found.name, tickets: count };
}

async function answer([kind, id, action, userId = null]) {
  if (kind === "names") {
    const [added] = await db.insert(users).values({ name: id }).returning();
    return { id: String(added.id) };
  }
  if (action === "tickets") {
    const [added] = await db.insert(tickets).values({ userId: id }).returning();
    return { id: String(added.id) };
  }
  if (action === "assign") {
    await db.update(tickets).set({ userId }).where(eq(tickets.id, id));
    return {};
  }
  if (action === "delete") {
    await db.delete(tickets).where(eq(tickets.id, id));
    return {};
  }
  return user(id);
}

createServer(async (request, response) => {
  try {
    const { location, ...body } = await answer(request.url.split("/").slice(1));
    response.writeHead(location ? 301 : 200, location ? { location } : {});
    response.end(JSON.stringify(body));
  } catch (error) {
    console.error(error);
    response.writeHead(500).end();
  }
}).listen(Number(process.env.PORT), "127.0.0.1");
