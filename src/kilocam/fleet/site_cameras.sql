-- name: add_order
-- Request footage from a site, unless a request has this id. An operation with that id has thereby
-- made its first attempt, so cancelling it runs its undo.
with begun as (
  update operation set attempt = 1 where tenant = $1 and id = $2::text::uuid and attempt = 0
)
insert into footage_order (tenant, id, site, camera, start, ends, ordered_by)
values ($1, $2::text::uuid, $3, $4, $5, $6, $7) on conflict do nothing;

-- name: equal_order
-- An open request for the same footage.
select id::text from footage_order
where tenant = $1 and camera = $2 and start = $3 and ends = $4 and ended is null limit 1;

-- name: cancel_order
-- End a request that is still open.
update footage_order set ended = now(), problem = 'the fetch was cancelled'
where tenant = $1 and id = $2::text::uuid and ended is null;

-- name: site_cameras
-- The cameras of each site. An id must match its address, as it does if the site has reported it.
select split_part(url, '/', 3) as site, array_agg(id) as cameras from camera
where tenant = $1 and starts_with(url, $2)
  and id = split_part(url, '/', 3) || '-' || split_part(url, '/', 4)
group by 1;

-- name: masks_of_sites
-- The masks of the cameras of some sites, with the times at which they were saved.
select camera, name, updated as updated_us from rule
where tenant = $1 and camera = any($2::text[]) and definition->>'kind' = 'mask' order by camera, name;

-- name: site_terms
-- What sites have reported about themselves. A site whose tokens are all revoked is retired.
select id, data,
  id in (select name from token where tenant = $1 and role = 'site' and revoked is null) as has_token
from document where tenant = $1 and kind = $2;

-- name: removed_site_cameras
-- The removed cameras of each site, unless another camera has taken the id since.
select split_part(url, '/', 3) as site, array_agg(id) as cameras from (
  select distinct on (aggregate) split_part(aggregate, '/', 2) as id, data->>'url' as url
  from fleet_event
  where tenant = $1 and kind = 'camera_added'
    and split_part(aggregate, '/', 2) not in (select id from camera where tenant = $1)
  order by aggregate, version desc
) removed
where starts_with(url, $2) and id = split_part(url, '/', 3) || '-' || split_part(url, '/', 4)
group by 1;

-- name: used_camera_ids
-- At most $2 ids of present and removed cameras, those with the latest change first.
select split_part(aggregate, '/', 2) as id from fleet_event
where tenant = $1 and starts_with(aggregate, 'camera/')
group by aggregate order by max(fleet_event.id) desc limit $2;

-- name: last_added_camera
-- The id of the camera that was added last, whether it still exists or not.
select split_part(aggregate, '/', 2) from fleet_event
where tenant = $1 and kind = 'camera_added' order by id desc limit 1;
