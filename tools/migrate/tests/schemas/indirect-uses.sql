-- Objects that reach the ids without naming their table or their type.
CREATE TABLE shelves (id int PRIMARY KEY, grams int);
INSERT INTO shelves VALUES (1, 100), (2, 200);
CREATE TABLE attic (a bigint, b bigint);
CREATE FUNCTION put_away() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO attic SELECT * FROM gone; RETURN NULL; END';
CREATE TRIGGER archive AFTER DELETE ON shelves REFERENCING OLD TABLE AS gone
    FOR EACH STATEMENT EXECUTE FUNCTION put_away();
CREATE PROCEDURE lock_all() LANGUAGE sql AS 'SELECT pg_advisory_xact_lock(1, id) FROM shelves';
