-- name: fingerprint
-- Changes whenever a camera, a rule ($1) or, if any group has a rule, the details ($2) of a camera
-- change: each new version of a row has another `xmin`.
select count(*) as many, sum(version) as versions from (
  select xmin::text::bigint as version from camera
  union all
  select xmin::text::bigint from kilocam.erased_tenant
  union all
  select xmin::text::bigint from document where kind = $1
    or (kind = $2 and exists (select from document where kind = $1 and id like 'group/%'))
) each;

-- name: rules
-- The stored rules of all tenants.
select tenant, id, data from document where kind = $1;

-- name: rules_and_cameras
-- Rules, and cameras with their groups. One statement, so that both are of the same moment. Cameras
-- of sites follow the rules of their site. The cameras of erased tenants keep nothing.
-- Each such tenant also has the empty rule `erased`, as it may have had no camera.
select tenant, id, data as rule, null::bigint as keep_us, null::jsonb as groups from document
where kind = $1 and tenant not in (select tenant from kilocam.erased_tenant)
union all
select tenant, 'camera/' || id,
  jsonb_build_object('id', id, 'values', '{"events_us": 0, "key_frames_us": 0}'::jsonb), null, null
from kilocam.erased_tenant, unnest(cameras) id
union all
select tenant, 'erased', '{}', null, null from kilocam.erased_tenant
union all
select tenant, id, null, 1000000, null from kilocam.erased_tenant, unnest(cameras) id
union all
select camera.tenant, camera.id, null, camera.keep_us, details.data -> 'groups'
from camera left join document details
  on (details.tenant, details.kind, details.id) = (camera.tenant, $2, camera.id)
where camera.url not like 'site:%'
order by tenant, id;
