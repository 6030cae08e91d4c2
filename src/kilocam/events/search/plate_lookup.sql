-- name: events
-- A page of events with a plate, newest first, after the last one of the page before. Their key is
-- one of $11 and none of $12. They began since $13, or last over a day.
select {{event_columns}} from event
where tenant = $1 and plate_key <> '' and ($2::text[] is null or camera = any($2))
  and ($3::text[] is null or class = any($3))
  and ($4::timestamptz is null or ends >= $4) and ($5::timestamptz is null or start < $5)
  and ($6::text is null or document @@ websearch_to_tsquery('english', $6))
  and ($7::timestamptz is null or (start, id) < ($7, $8::text::uuid))
  and ($9::text[] is null or zones && $9)
  and ($11::text[] is null or plate_key = any($11)) and plate_key <> all($12::text[])
  and ($13::timestamptz is null or start >= $13 or ends - start > interval '24 hours')
order by start desc, event.id desc limit $10;

-- name: newest_keys
-- The keys of the newest plates before a time.
select distinct plate_key from (
  select plate_key from event
  where tenant = $1 and plate_key <> '' and ($2::text[] is null or camera = any($2))
    and ($3::timestamptz is null or start <= $3)
  order by start desc limit $4
) newest;
