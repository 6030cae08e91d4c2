-- name: object_events
-- The next $7 events of objects after ($3, $4) that begin before $5 and have not ended at $6.
select id::text, start as start_us from event e
where tenant = $1 and camera = $2 and start >= $3 and (start, id) > ($3, $4::text::uuid)
  and start < $5 and ends >= $6 and class = any($8)
order by start, e.id limit $7;

-- name: event_parts
-- The first $6 and the best contributions in [$4, $5) to an event that begins at $3, and what the
-- event has.
select c.camera, c.start as start_us, c.last as end_us, 0 as looked_us, e.id::text as id,
  e.class as label, e.still and c.never_moves as still, c.sights, c.best as best_us, c.quality,
  e.plate <> '' as has_plate,
  array(select model from likeness where tenant = $1 and event = $2::text::uuid
    and start >= $3::timestamptz - interval '1 day' and start < $5::timestamptz + interval '1 day'
  ) as models
from (
  select camera, start, last, sights, best, quality, every(still) over () as never_moves,
    row_number() over (order by start) as by_time,
    row_number() over (order by quality desc, score desc, best) as by_quality
  from contribution
  where tenant = $1 and event = $2::text::uuid and sense = 'seen' and start >= $4 and start < $5
) c join event e on e.tenant = $1 and e.id = $2::text::uuid and e.start = $3
where by_time <= $6 or by_quality <= 8
order by by_quality;

-- name: earlier_texts
-- The imported texts of a camera as the windows of [$3, $4) have left them, whatever came later.
select * from (
  select event::text as id, (array_agg(text order by score desc, best))[1] as text,
    (array_agg(box order by start desc))[1] as box, max(score) as score,
    min(first) as start, max(last) as ends
  from contribution
  where tenant = $1 and camera = $2 and sense = 'read' and start >= $3 and start < $4
  group by event
) texts
where text <> '' and imported_at($1, $2, ends) is not null
order by ends - start >= interval '5 minutes' desc, ends desc, id limit $5;

-- name: audio_beside
-- The speech, or the sounds of one name, that touch [$5, $6]. No part is longer than a minute.
select event::text as id, start as start_us, first as first_us, last as last_us, text,
  score, imported_at($1, $2, last - interval '1 ms') is not null as is_imported
from contribution
where tenant = $1 and camera = $2 and sense = 'heard' and label = $3 and sound = $4
  and start > $5::timestamptz - interval '1 minute' and start <= $6 and last >= $5
order by start;

-- name: note_sounds
-- A camera's first range tells since when its sounds are recognised. This one is finished.
insert into sound_progress (tenant, camera, start, until, ends)
select $1, $2, $3::timestamptz, $3, $3
where not exists (select from sound_progress where tenant = $1 and camera = $2 and start <= $3)
on conflict do nothing;

-- name: drop_speech
-- Deletes a sentence that is about to be stored in a longer form.
delete from contribution
where tenant = $1 and camera = $2 and start = $3 and event = $4::text::uuid;
