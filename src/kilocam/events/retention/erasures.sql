-- name: add
-- Adds an erasure once.
insert into erasure (tenant, id, camera, start, ends) values ($1, $2, $3, $4, $5)
on conflict do nothing;

-- name: of_tenant
-- The erasures of a tenant, or of its camera $2.
select id, tenant, camera, start as start_us, ends as end_us from erasure
where tenant = $1 and ($2::text is null or camera = $2) order by created, id;

-- name: reports
-- How far the machines are with an erasure.
select reports, extract(epoch from now() - created)::float8 as age_s from erasure
where tenant = $1 and id = $2;

-- name: report
-- Replaces the report of the machine $3.
update erasure set reports = reports || jsonb_build_object($3::text, $4::jsonb)
where tenant = $1 and id = $2;

-- name: fingerprint
-- Each new version of a row has another `xmin`.
select count(*) as many, sum(xmin::text::bigint) as versions from (
  select xmin from erasure union all select xmin from removal
  union all select xmin from moved_footage union all select xmin from erased_tenant) each;

-- name: of_all_tenants
-- With the report of the machine $1.
select id, tenant, camera, start as start_us, ends as end_us, reports -> $1::text as report
from erasure order by created, id;

-- name: all_removals
-- Of all tenants.
select id, tenant, kind, subject from removal order by created, id;

-- name: removal_ids
-- Of one tenant.
select id from removal where tenant = $1;

-- name: add_removal
-- Notes a removal that was repeated. Triggers note the others.
insert into removal (tenant, id, kind, subject) values ($1, $2, $3, $4) on conflict do nothing;

-- name: add_move
-- Adds a move of imported footage once.
insert into moved_footage (tenant, id, camera, start, ends, move) values ($1, $2, $3, $4, $5, $6)
on conflict do nothing;

-- name: moves
-- Those of the tenant $1, or of all tenants.
select id, tenant, camera, start as start_us, ends as end_us, move from moved_footage
where $1::text is null or tenant = $1 order by created, id;
