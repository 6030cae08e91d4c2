-- Fragments for the queries of this package: see `columns.py`.

-- name: event_columns
-- What `event_from_row` reads.
{{event_content}}, still, zones, changed

-- name: event_content
-- What is compared to find out whether an event has changed.
id::text as id, start as start_us, ends as end_us, camera, class as label, score, box,
  best as best_us, {{attributes}}, text, description, described_by

-- name: event_class
-- The class from a group of contributions, as `final_label` chooses it.
(array_agg(label order by label = 'unknown', label in ('vehicle', 'animal'), start desc))[1]

-- name: insert_contributions
-- Adds contributions of one kind ($2) from many windows of a tenant.
insert into contribution (tenant, camera, start, sense, event, label, still, first, last, best, score,
  box, sights, text, quality, appearance, {{attributes}})
select $1, camera, start, $2, event, label, still, first, last, best, score, box, sights, text,
  quality, appearance, {{attributes}}
from rows from (unnest($3::text[], $4::timestamptz[], $5::text[]::uuid[], $6::text[], $7::bool[],
  $8::timestamptz[], $9::timestamptz[], $10::timestamptz[], $11::float8[]),
  jsonb_array_elements($12::jsonb), jsonb_array_elements($13::jsonb),
  unnest($14::text[], $15::float4[], $16::bytea[], {{attribute_arrays}}))
  each (camera, start, event, label, still, first, last, best, score, box, sights, text, quality,
    appearance, {{attributes}})

-- name: attributes
-- The column of an attribute, in `event` and in `contribution`.
@name

-- name: attribute_arrays
-- Its values in `insert_contributions`.
$@parameter::text[]

-- name: attribute_words
-- Its part of the search words.
nullif(@name, '')

-- name: newest_attributes
-- Its value from a group of contributions.
coalesce((array_agg(@name order by start desc) filter (where @name <> ''))[1], '')

-- name: newest_attribute_words
-- Its part of the search words, from a group of contributions.
(array_agg(@name order by start desc) filter (where @name <> ''))[1]

-- name: recent_windows
-- The windows of a partition's cameras ($2) that began in [$3, $4) and were analysed since $5.
select camera, start, ends, looked, changed from window_state
where tenant = $1 and start >= $3 and start < $4 and outcome = 'looked' and looked >= $5
  and camera = any(array(
    select distinct camera from window_count where tenant = $1 and partition = $2
      and hour >= date_trunc('hour', $3::timestamptz, 'UTC')))
