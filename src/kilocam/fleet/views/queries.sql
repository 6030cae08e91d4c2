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

-- name: away
-- The masked cameras that have had several views.
select id as camera from document d
where tenant = $1 and kind = $2 and (data->'changes' <> '[]' or data->'of_site' <> '[]')
  and exists (
    select from rule where tenant = $1 and camera = d.id and definition->>'kind' = 'mask');
