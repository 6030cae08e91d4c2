-- name: take
-- Set the lease of a camera's control, unless another holder's still runs.
insert into document (tenant, kind, id, data)
values ($1, 'control lease', $2, jsonb_build_object(
  'holder', $3::text, 'profile', $5::text,
  'until', extract(epoch from clock_timestamp())::float8 + $4::float8))
on conflict (tenant, kind, id) do update set data = excluded.data
where document.data->>'holder' = $3
  or (document.data->'until')::float8 <= extract(epoch from clock_timestamp())
returning id;

-- name: leases
-- The leases of a tenant, or only that with an id.
select id, data->>'profile' as profile,
  (data->'until')::float8 - extract(epoch from clock_timestamp())::float8 as left_s
from document where tenant = $1 and kind = 'control lease' and ($2::text is null or id = $2);

-- name: release
-- End the lease of one holder, or of any.
delete from document
where tenant = $1 and kind = 'control lease' and id = $2
  and ($3::text is null or data->>'holder' = $3);
