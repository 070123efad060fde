CREATE EXTENSION pgcrypto;
CREATE TABLE orders (id uuid PRIMARY KEY DEFAULT gen_random_uuid());
CREATE TABLE runs (script text);
INSERT INTO runs VALUES ('01-schema.sql');
