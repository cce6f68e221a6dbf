CREATE TABLE shelves (id serial PRIMARY KEY, label text, created_at timestamptz NOT NULL DEFAULT now());
CREATE TABLE boxes (id serial PRIMARY KEY, shelf_id int NOT NULL REFERENCES shelves, grams int);
INSERT INTO shelves (label) SELECT 's' || g FROM generate_series(1, 50) g;
INSERT INTO boxes (shelf_id, grams) SELECT id, 1000 + id FROM shelves;
CREATE FUNCTION sticker(n int) RETURNS text LANGUAGE sql AS $$ SELECT 'S-' || n $$;
CREATE FUNCTION put_sticker() RETURNS trigger LANGUAGE plpgsql AS
$$ BEGIN NEW.label := public.sticker(NEW.id); RETURN NEW; END $$;
CREATE TRIGGER stick BEFORE INSERT ON shelves FOR EACH ROW EXECUTE FUNCTION put_sticker();
CREATE FUNCTION shelf_numbers() RETURNS TABLE (n int) LANGUAGE plpgsql AS
$$ BEGIN RETURN QUERY SELECT id FROM shelves; END $$;
