CREATE TABLE shelves (id serial PRIMARY KEY, label text, created_at timestamptz NOT NULL DEFAULT now());
CREATE TABLE boxes (id serial PRIMARY KEY, shelf_id int NOT NULL REFERENCES shelves, grams int);
INSERT INTO shelves (label) SELECT 's' || g FROM generate_series(1, 50) g;
INSERT INTO boxes (shelf_id, grams) SELECT id, 1000 + id FROM shelves;
CREATE FUNCTION reserve() RETURNS bigint LANGUAGE sql AS $$ SELECT nextval('shelves_id_seq') $$;
