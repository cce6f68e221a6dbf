CREATE TABLE orders (
    id uuid PRIMARY KEY,
    number bigint NOT NULL UNIQUE,
    item text NOT NULL,
    created_at timestamptz NOT NULL DEFAULT now()
);
