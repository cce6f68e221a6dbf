CREATE TABLE shelves (id serial PRIMARY KEY, label text, created_at timestamptz NOT NULL DEFAULT now());
CREATE TABLE boxes (id serial PRIMARY KEY, shelf_id int NOT NULL REFERENCES shelves, grams int);
INSERT INTO shelves (label) SELECT 's' || g FROM generate_series(1, 50) g;
INSERT INTO boxes (shelf_id, grams) SELECT id, 1000 + id FROM shelves;
CREATE TABLE diary (line text);
CREATE FUNCTION touch_shelf() RETURNS trigger LANGUAGE plpgsql AS
$$ BEGIN INSERT INTO public.diary VALUES ('shelf ' || NEW.shelf_id); RETURN NEW; END $$;
CREATE TRIGGER touch AFTER INSERT ON boxes FOR EACH ROW EXECUTE FUNCTION touch_shelf();
