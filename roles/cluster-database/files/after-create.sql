-- Written by provision (role cluster-database); changes here are overwritten.
-- A dump includes an extension's configuration tables, such as PostGIS's spatial_ref_sys, so the owner must be able to load them.
DO $$
DECLARE
  relation pg_catalog.regclass;
BEGIN
  FOR relation IN SELECT pg_catalog.unnest(extconfig) FROM pg_catalog.pg_extension LOOP
    IF (SELECT relkind FROM pg_catalog.pg_class WHERE oid OPERATOR(pg_catalog.=) relation) OPERATOR(pg_catalog.=) 'S' THEN
      EXECUTE pg_catalog.format('GRANT ALL ON SEQUENCE %s TO pg_database_owner', relation);
    ELSE
      EXECUTE pg_catalog.format('GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO pg_database_owner', relation);
    END IF;
  END LOOP;
END
$$;
