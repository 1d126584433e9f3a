-- Writes the statements that give PUBLIC and our roles their privileges in schema seckill.
WITH granted (object, privilege, grantee) AS (
    SELECT 'SCHEMA seckill', privilege_type, grantee FROM pg_namespace, aclexplode(nspacl) WHERE nspname = 'seckill'
    UNION ALL
    SELECT oid::regclass::text, privilege_type, grantee FROM pg_class, aclexplode(relacl) WHERE relnamespace = 'seckill'::regnamespace
    UNION ALL
    SELECT 'ROUTINE ' || oid::regprocedure, privilege_type, grantee
    FROM pg_proc, aclexplode(coalesce(proacl, acldefault('f', proowner))) WHERE pronamespace = 'seckill'::regnamespace),
by_role AS (
    SELECT object, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE pg_get_userbyid(grantee) END AS role,
           string_agg(privilege, ', ' ORDER BY privilege COLLATE "C") AS privileges
    FROM granted WHERE grantee = 0 OR pg_get_userbyid(grantee) ~ '^seckill_' GROUP BY 1, 2)
SELECT string_agg(statement, '' ORDER BY object COLLATE "C", statement COLLATE "C")
FROM (SELECT object, format(E'GRANT %s ON %s TO %s;\n', privileges, object, string_agg(role, ', ' ORDER BY role COLLATE "C")) AS statement
      FROM by_role GROUP BY object, privileges) AS statements
