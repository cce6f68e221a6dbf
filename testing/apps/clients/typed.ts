// Compiles only if the types that openapi-typescript makes from the server's description have the
// fields of its answers.

import createClient from "openapi-fetch";
import type { paths } from "./described.js";

const client = createClient<paths>();
const params = { path: { name: "orders" }, query: { count: 2 } };

export async function fields(): Promise<(string | undefined)[]> {
  const ids = await client.GET("/v1/ids");
  const range = await client.POST("/v1/sequences/{name}/numbers", { params });
  const next = await client.POST("/v1/sequences/{name}/next", { params });
  return [ids.data?.ids[0], ids.error?.error.code, range.data?.first, next.data?.values[0]];
}
