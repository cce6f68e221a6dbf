-- In the manner of WordPress: no foreign keys, 0 for no row, and zero dates.
SET sql_mode = '';
CREATE TABLE wp_users (ID int unsigned AUTO_INCREMENT PRIMARY KEY, user_login varchar(60));
CREATE TABLE wp_posts (ID int unsigned AUTO_INCREMENT PRIMARY KEY, post_author int unsigned NOT NULL DEFAULT 0,
    post_parent int unsigned NOT NULL DEFAULT 0, post_modified datetime NOT NULL DEFAULT '0000-00-00 00:00:00',
    post_type varchar(20) NOT NULL DEFAULT 'post', KEY (post_author), KEY (post_parent));
CREATE TABLE wp_comments (comment_ID int unsigned AUTO_INCREMENT PRIMARY KEY,
    comment_post_ID int unsigned NOT NULL DEFAULT 0, user_id int unsigned NOT NULL DEFAULT 0);
CREATE TABLE wp_term_relationships (object_id int unsigned NOT NULL DEFAULT 0, term_taxonomy_id int NOT NULL,
    PRIMARY KEY (object_id, term_taxonomy_id));
INSERT INTO wp_users (user_login) VALUES ('admin'), ('editor');
INSERT INTO wp_posts (post_author, post_parent) VALUES (1, 0), (2, 1), (0, 1), (1, 0);
INSERT INTO wp_comments (comment_post_ID, user_id) VALUES (1, 0), (4, 2);
INSERT INTO wp_term_relationships VALUES (1, 70), (3, 70), (4, 71);
