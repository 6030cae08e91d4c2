-- name: recent_texts
-- A camera's text events that had not ended at a time. Those of over a day have their own index.
select id::text, text, box, score, start, ends from (
  select id, text, box, score, start, ends from event
  where tenant = $1 and camera = $2 and class = 'text' and ends >= $3
    and start >= $3::timestamptz - interval '24 hours'
  union all
  select id, text, box, score, start, ends from event
  where tenant = $1 and camera = $2 and class = 'text' and ends >= $3
    and start < $3::timestamptz - interval '24 hours' and ends - start > interval '24 hours'
) recent
where text <> ''
order by ends - start >= interval '5 minutes' desc, ends desc limit $4;
