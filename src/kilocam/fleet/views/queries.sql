-- name: masks_saved
-- When each mask of a camera was saved.
select updated as updated_us from rule
where tenant = $1 and camera = $2 and definition->>'kind' = 'mask';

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
