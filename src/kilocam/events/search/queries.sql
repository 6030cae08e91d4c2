-- name: search_quoted
-- The best of the newest events that pass the filters and contain all phrases ($10, regular expressions)
-- in OCR text or transcripts, with the words of the question that each contains. Full-text search finds
-- candidates with $9; it cannot if all words of $9 are stop words. $8 selects events that last over a day
-- and began before $7; the others began at $7 or later.
with asked as materialized (
  select word, plainto_tsquery('english', word) as wanted from unnest($6::text[]) word
)
select id::text as id, start as start_us, matched from (
  select id, start, score, text, array(select word from asked where document @@ wanted) as matched
  from event
  where tenant = $1 and ($2::text[] is null or camera = any($2))
    and ($3::text[] is null or class = any($3)) and ($15::text[] is null or zones && $15)
    and ($4::timestamptz is null or ends >= $4) and ($5::timestamptz is null or start < $5)
    and case when $8 then start < $7::timestamptz and ends - start > interval '24 hours'
        else $7::timestamptz is null or start >= $7 end
    and text <> '' and (numnode(websearch_to_tsquery('english', $9)) = 0
      or document @@ websearch_to_tsquery('english', $9))
    and text ~* all($10::text[])
  order by start desc limit $11
) newest
order by round((($12 + cardinality(matched))::float8 / $13 * (0.5 + 0.5 * least(score, 1)))::numeric, 4)
  desc, start desc, id limit $14;

-- name: facets
-- Counts the newest events that pass the filters and contain words ($7) and phrases ($8, $9 as above), by
-- class, camera, colour and hour of the day in a time zone. `all` is the number of matches.
-- OCR text of some cameras ($12) does not count.
with fitting as materialized (
  select class, camera, colours, start from event
  where tenant = $1 and ($2::text[] is null or camera = any($2))
    and ($3::text[] is null or class = any($3)) and ($13::text[] is null or zones && $13)
    and ($4::timestamptz is null or ends >= $4) and ($5::timestamptz is null or start < $5)
    and ($6::timestamptz is null or start >= $6)
    and ($7::text is null or document @@ websearch_to_tsquery('english', $7))
    and ($8::text is null or numnode(websearch_to_tsquery('english', $8)) = 0
      or document @@ websearch_to_tsquery('english', $8))
    and not (class = 'text' and camera = any($12::text[]))
    and ($8::text is null or (text <> '' and text ~* all($9::text[])))
  order by start desc limit $10
)
select 'all' as facet, '' as value, count(*) as events from fitting
union all select 'class', class, count(*) from fitting group by class
union all select 'camera', camera, count(*) from fitting group by camera
union all select 'colour', colour, count(*)
  from fitting, unnest(string_to_array(colours, ' ')) colour group by colour
union all select 'hour', hour, count(*)
  from fitting, to_char(start at time zone $11::text, 'HH24') hour group by hour
order by events desc, value;

-- name: in_order
-- Events that pass the filters and contain words ($7) and phrases ($8, $9 as above), in order of time after
-- a position ($10, $11). Events that began in the searched time come first. Then follow those that began
-- before it: up to a day before ($6), and earlier if they last over a day.
select {{event_columns}} from (
  (select * from event
  where {{in_order_match}}
    and start >= $4 and ($10::timestamptz is null or ($10 >= $4 and (start, id) > ($10, $11::text::uuid)))
  order by start, id limit $12)
  union all
  (select * from event
  where {{in_order_match}}
    and start < $4 and start >= $6::timestamptz
    and ($10::timestamptz is null or $10 >= $4 or (start, id) > ($10, $11::text::uuid))
  order by start, id limit $12)
  union all
  (select * from event
  where {{in_order_match}}
    and start < $6 and ends - start > interval '24 hours'
    and ($10::timestamptz is null or $10 >= $4 or (start, id) > ($10, $11::text::uuid))
  order by start, id limit $12)
) each
order by start < $4, start, id limit $12;

-- name: ridden
-- Bicycles, given with their start, that moved while a person was next to them. A parked bicycle does not
-- move, however many people pass. Each box is from its object's best picture, so the boxes of a rider and
-- of the bicycle may be one width apart.
select event::text as event from unnest($2::text[]::uuid[], $3::timestamptz[]) as asked (event, since)
where (select greatest(
    max(x + width / 2) - min(x + width / 2), max(y + height) - min(y + height)
  ) > 0.4 * avg(width)
  from contribution c cross join lateral jsonb_array_elements(c.sights) sight
    cross join lateral (select (sight->2->>0)::float8 as x, (sight->2->>1)::float8 as y,
      (sight->2->>2)::float8 as width, (sight->2->>3)::float8 as height) box
  where c.tenant = $1 and c.event = asked.event and c.start >= asked.since
) and exists (select from contribution c join contribution person
    on person.tenant = c.tenant and person.camera = c.camera and person.start = c.start
  where c.tenant = $1 and c.event = asked.event and c.start >= asked.since
    and person.label = 'person'
    and (person.box->>0)::float8 < (c.box->>0)::float8 + 2 * (c.box->>2)::float8
    and (person.box->>0)::float8 + (person.box->>2)::float8
      > (c.box->>0)::float8 - (c.box->>2)::float8
);

-- name: candidate_starts
-- When the candidates of `search_words` ($11) or of `search_others` began. OCR text of some cameras ($10)
-- does not count.
select array_agg((extract(epoch from start) * 1000000)::bigint) as starts, count(*) as fitting from (
  select start from event
  where {{is_candidate}} and ($9::text[] is null or zones && $9)
    and not (class = 'text' and camera = any($10::text[]))
    and case when $11::bool then document @@ websearch_to_tsquery('english', $8::text)
      else $8 is null or not document @@ websearch_to_tsquery('english', $8) end
  order by start desc limit $7
) newest;
