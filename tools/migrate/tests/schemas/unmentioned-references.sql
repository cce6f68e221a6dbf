CREATE TABLE users (id serial PRIMARY KEY, created_at timestamptz NOT NULL DEFAULT now());
INSERT INTO users SELECT FROM generate_series(1, 80);
CREATE TABLE essays (id serial PRIMARY KEY, essay_author int NOT NULL);
CREATE INDEX ON essays (essay_author);
INSERT INTO essays (essay_author) SELECT 1 + g % 3 FROM generate_series(1, 600) g;
CREATE TABLE circles (id serial PRIMARY KEY, user_ids int[]);
INSERT INTO circles (user_ids) SELECT ARRAY[g, g + 40] FROM generate_series(1, 40) g;
