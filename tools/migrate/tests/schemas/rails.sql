-- In the manner of Rails, with lists of ids.
CREATE TABLE users (id serial PRIMARY KEY);
CREATE TABLE projects (id serial PRIMARY KEY, user_ids int[], reviewer_ids int[], muted_user_ids jsonb, scores int[]);
INSERT INTO users SELECT FROM generate_series(1, 9);
INSERT INTO projects VALUES (1, '{1,2}', '{3,NULL}', '[4, "5"]', '{10,20}');
