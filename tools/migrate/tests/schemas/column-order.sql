CREATE TABLE shelves (id serial PRIMARY KEY, label text, created_at timestamptz NOT NULL DEFAULT now());
CREATE TABLE boxes (id serial PRIMARY KEY, shelf_id int NOT NULL REFERENCES shelves, grams int);
INSERT INTO shelves (label) SELECT 's' || g FROM generate_series(1, 50) g;
INSERT INTO boxes (shelf_id, grams) SELECT id, 1000 + id FROM shelves;
CREATE FUNCTION all_boxes() RETURNS SETOF boxes LANGUAGE sql AS $$ SELECT id, shelf_id, grams FROM boxes $$;
CREATE FUNCTION weight_of(n bigint) RETURNS bigint LANGUAGE plpgsql AS
$$ DECLARE b bigint; s bigint; g bigint; BEGIN SELECT * INTO b, s, g FROM boxes WHERE id = n; RETURN g; END $$;
