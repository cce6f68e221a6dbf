CREATE TABLE orders (id bigint PRIMARY KEY, cents bigint);
CREATE TABLE ticket (id text PRIMARY KEY);
CREATE TABLE token (id uuid PRIMARY KEY);
CREATE TABLE invoice (id bigint PRIMARY KEY);
