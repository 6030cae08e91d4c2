-- name: changed_windows
-- The newest $6 of `recent_windows` with a change and without OCR text.
select camera, start as start_us, ends as end_us, looked as looked_us, changed
from ({{recent_windows}}) w
where changed is not null and not exists (
  select from contribution
  where tenant = $1 and camera = w.camera and start = w.start and start >= $3 and sense = 'read')
order by start desc limit $6;

-- name: objects
-- The newest $6 contributions of `recent_windows`, with what their events have. A second look is
-- stored as a window that starts a moment later.
select c.camera, c.start as start_us, w.ends as end_us, w.looked as looked_us, e.id::text as id,
  e.class as label, e.still, c.sights, c.best as best_us, c.quality,
  e.plate <> '' as has_plate,
  array(select model from likeness
    where tenant = $1 and event = e.id and start >= $3::timestamptz - interval '1 day') as models
from ({{recent_windows}}) w
  join contribution c on c.tenant = $1 and c.camera = w.camera and c.start >= $3 and c.sense = 'seen'
    and c.start >= w.start and c.start < w.start + interval '10 ms'
  join event e on e.tenant = $1 and e.id = c.event and e.start >= $3::timestamptz - interval '1 day'
order by c.start desc limit $6;

-- name: backfilled_objects
-- The same for up to $6 contributions that a back-fill has added to a camera's range at $5.
select c.camera, c.start as start_us, c.start + interval '2 s' as end_us, $5::timestamptz as looked_us,
  e.id::text as id,
  e.class as label, e.still, c.sights, c.best as best_us, c.quality,
  e.plate <> '' as has_plate,
  array(select model from likeness
    where tenant = $1 and event = e.id and start >= $3::timestamptz - interval '1 day') as models
from contribution c
  join event e on e.tenant = $1 and e.id = c.event and e.start >= $3::timestamptz - interval '1 day'
where c.tenant = $1 and c.camera = $2 and c.start >= $3 and c.start < $4 and c.sense = 'sought'
order by c.start limit $6;
