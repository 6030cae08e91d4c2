-- name: has_table
-- Whether the tenant's schema has a table or partition.
select to_regclass($1) is not null;
