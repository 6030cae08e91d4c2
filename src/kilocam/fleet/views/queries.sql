-- name: masks_saved
-- When each mask of a camera was saved.
select name, updated as updated_us from rule
where tenant = $1 and camera = $2 and definition->>'kind' = 'mask';

-- name: fingerprints
-- For each camera with a history, a text that changes with its views and with its masks.
select id as camera, md5(concat(data->'changes', data->'confirmed', array(
    select updated from rule
    where tenant = $1 and camera = document.id and definition->>'kind' = 'mask' order by name
  ))) as fingerprint
from document where tenant = $1 and kind = $2 order by id;

-- name: watched
-- The cameras that have a mask, are on their way, or have to turn back.
select id as camera, (data->'way_back'->>0)::bigint as back_us,
  (data->'is_arriving')::boolean as is_arriving
from document
where tenant = $1 and kind = $2 and (data->'is_arriving' = 'true' or data->'way_back' <> 'null')
union all
select distinct camera, null::bigint, false from rule
where tenant = $1 and definition->>'kind' = 'mask';

-- name: redactions
-- The masks and blurs of all cameras, each with whether its camera has ever had a rotation.
select camera, name, definition, version, updated as updated_us, exists (
    select from fleet_event where tenant = $1 and aggregate = 'camera/' || rule.camera
      and data->'options'->>'rotation' <> '0') as is_rotated
from rule where tenant = $1 and definition->>'kind' in ('mask', 'blur') order by camera, name;
