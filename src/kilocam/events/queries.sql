-- name: hold
-- Locks a tenant's part of a partition, so that its windows are written one transaction after the
-- other and the counts stay right.
select pg_advisory_xact_lock(hashtextextended($1::text || '/' || partition, 0))
from unnest($2::smallint[]) partition;

-- name: put_analysed_window
-- Saves a window as analysed and counts it once. Deletes its earlier detections, and returns the
-- events that lose a contribution.
with before as (
  select outcome from window_state
  where tenant = $1 and camera = $2 and start = $3 and version = $4
), put as (
  insert into window_state (tenant, camera, start, version, ends, outcome, partition, queue_epoch,
    queue_sequence, looked, changed, stages)
  values ($1, $2, $3, $4, $5, 'looked', $6, $7, $8, $9, $10, $11)
  on conflict (tenant, camera, start, version) do update set ends = excluded.ends,
    outcome = excluded.outcome, queue_epoch = excluded.queue_epoch,
    queue_sequence = excluded.queue_sequence, looked = excluded.looked,
    changed = excluded.changed, stages = excluded.stages
), counted as (
  insert into window_count (tenant, camera, hour, version, outcome, partition, windows, last)
  select $1, $2, date_trunc('hour', $3::timestamptz, 'UTC'), $4, outcome, $6, more, $3
  from (select 'looked' as outcome, 1 as more union all select outcome, -1 from before) each
  where not exists (select from before where outcome = 'looked')
  on conflict (tenant, camera, hour, version, outcome) do update set
    windows = window_count.windows + excluded.windows,
    last = greatest(window_count.last, excluded.last)
)
delete from contribution where tenant = $1 and camera = $2 and start = $3 and sense = 'seen'
returning event::text as id, camera, start as start_us;

-- name: put_analysed_windows
-- Saves and counts new analysed windows; returns these and ignores known ones. One JSON text for
-- all rows is faster than one for each. Seconds are multiplied apart, as the product is a float.
with put as (
  insert into window_state (tenant, camera, start, version, ends, outcome, partition, queue_epoch,
    queue_sequence, looked, changed, stages)
  select $1, camera, start, version, start + length_us * interval '1 microsecond', 'looked',
    partition, epoch, sequence, timestamptz 'epoch' + looked_us * interval '1 microsecond',
    nullif(changed, 'null'), stages
  from rows from (unnest($2::text::text[], $3::text::bigint[], $4::text::text[], $5::text::bigint[],
    $6::text::smallint[], $7::text::bigint[], $8::text::bigint[], $9::text::bigint[]),
    jsonb_array_elements($10::jsonb), jsonb_array_elements($11::jsonb))
    each (camera, start_us, version, length_us, partition, epoch, sequence, looked_us, changed, stages)
  cross join lateral (select timestamptz 'epoch' + start_us / 1000000 * interval '1 second'
    + start_us % 1000000 * interval '1 microsecond' as start) exact
  on conflict (tenant, camera, start, version) do nothing
  returning camera, start, version, partition
), counted as (
  insert into window_count (tenant, camera, hour, version, outcome, partition, windows, last)
  select $1, camera, date_trunc('hour', start, 'UTC') as hour, version, 'looked', min(partition),
    count(*), max(start)
  from put group by camera, hour, version
  order by camera, hour, version
  on conflict (tenant, camera, hour, version, outcome) do update set
    windows = window_count.windows + excluded.windows,
    last = greatest(window_count.last, excluded.last)
)
select camera, start as start_us from put;

-- name: put_skipped_windows
-- Saves and counts skipped windows; known ones stay unchanged.
with put as (
  insert into window_state (tenant, camera, start, version, ends, outcome, partition, queue_epoch,
    queue_sequence)
  select $1, camera, start, version, start + length_us * interval '1 microsecond', outcome,
    partition, epoch, sequence
  from unnest($2::text::text[], $3::text::bigint[], $4::text::text[], $5::text::bigint[],
    $6::text::smallint[], $7::text::bigint[], $8::text::bigint[], $9::text::text[])
    each (camera, start_us, version, length_us, partition, epoch, sequence, outcome)
  cross join lateral (select timestamptz 'epoch' + start_us / 1000000 * interval '1 second'
    + start_us % 1000000 * interval '1 microsecond' as start) exact
  on conflict (tenant, camera, start, version) do nothing
  returning camera, start, version, outcome, partition
)
insert into window_count (tenant, camera, hour, version, outcome, partition, windows, last)
select $1, camera, date_trunc('hour', start, 'UTC') as hour, version, outcome, min(partition),
  count(*), max(start)
from put group by camera, hour, version, outcome
order by camera, hour, version, outcome
on conflict (tenant, camera, hour, version, outcome) do update set
  windows = window_count.windows + excluded.windows,
  last = greatest(window_count.last, excluded.last);

-- name: drop_contributions
-- Deletes a window's contributions of one kind; returns the events that lose one.
delete from contribution where tenant = $1 and camera = $2 and start = $3 and sense = $4
returning event::text as id;

-- name: put_contributions
-- Adds contributions of one kind from many windows of a tenant.
{{insert_contributions}};

-- name: open_events
-- Creates events with a single contribution and publishes them, in one statement. Such an event
-- equals its contribution (see `rebuild_events`).
with added as (
  {{insert_contributions}}
  returning event, first, last, camera, label, still, score, box, best, {{attributes}}, text, sights
), made as (
  insert into event (tenant, id, start, ends, camera, class, still, score, box, best, {{attributes}},
    text, words, moves)
  select $1, event, first, last, camera, label, still, score, box, best, {{attributes}}, text,
    concat_ws(' ', {{attribute_words}}, label, camera, {{label_synonym}}, nullif(text, '')),
    case when {{is_long_contribution}} and label in ({{thing_classes}}) and $2 in ('seen', 'sought')
      then list_moves(jsonb_build_array({{move_part}}), (extract(epoch from first) * 1000000)::bigint,
        still, null, pg_current_xact_id()::text::bigint + changes_ahead()) end
  from added
  returning id, start, ends, camera, class, score, box, best, text
)
insert into kilocam.outbox (tenant, topic, body)
select $1, {{parameter_after_attributes}} || '.' || camera,
  jsonb_build_object('tenant', $1::text, 'camera', camera,
  'event_id', id, 'kind', 'opened', 'label', class, 'score', score,
  'start_us', (extract(epoch from start) * 1000000)::bigint,
  'end_us', (extract(epoch from ends) * 1000000)::bigint,
  'best_us', (extract(epoch from best) * 1000000)::bigint,
  'box', box, 'text', text, 'description', '')
from made order by id;

-- name: drop_events
-- Deletes events that are about to be rebuilt; they began since a time, or at any time.
delete from event
where tenant = $1 and id = any($2::text[]::uuid[]) and start >= coalesce($3, '-infinity'::timestamptz)
returning {{event_content}}, still, arrived, former_classes, moves;

-- name: rebuild_events
-- Rebuilds events from their contributions: attributes and stillness from the last one, the picture
-- and the text from the best one, zones from rule hits. Captions, the arrival, earlier classes and
-- earlier moves are passed in; an unknown thing that gets a class arrives again. All contributions
-- are after a time, or at any time.
insert into event (tenant, id, start, ends, camera, class, still, score, box, best, {{attributes}},
  text, description, described_by, words, zones, arrived, former_classes, moves)
select tenant, event, min(first), max(last), camera, {{event_class}},
  (array_agg(still order by start desc))[1], max(score),
  (array_agg(box order by label = 'unknown', quality desc, score desc, best))[1],
  (array_agg(best order by label = 'unknown', quality desc, score desc, best))[1],
  {{newest_attributes}},
  (array_agg(text order by score desc, best))[1], coalesce(said, ''), coalesce(by, ''),
  concat_ws(' ', {{newest_attribute_words}}, {{event_class}}, camera, max({{label_synonym}}),
    nullif((array_agg(text order by score desc, best))[1], ''), nullif(said, '')),
  array(select distinct h.rule from rule_hit h
    where h.tenant = $1 and h.event = contribution.event and h.kind = 'zone'
      and h.at >= coalesce($6, '-infinity'::timestamptz) order by h.rule),
  coalesce(
    case when $8::jsonb -> contribution.event::text ->> -1 <> 'unknown' or every(label = 'unknown')
      then arrived end,
    pg_current_xact_id()::text::bigint + changes_ahead()),
  array_remove(array(select jsonb_array_elements_text($8::jsonb -> contribution.event::text)),
    {{event_class}}),
  case when bool_or(sense in ('seen', 'sought') and (still or {{is_long_contribution}}))
      and {{event_class}} in ({{thing_classes}})
    then list_moves(
      coalesce(jsonb_agg({{move_part}}) filter (where not still or {{is_long_contribution}}), '[]') || (
        -- The moment at which a rule finds that it stays too long counts as a move.
        select coalesce(jsonb_agg(jsonb_build_array(false, at_us, at_us, null)), '[]')
        from rule_hit h, lateral (select (extract(epoch from h.at) * 1000000)::bigint as at_us) hit
        where h.tenant = $1 and h.event = contribution.event and h.kind in ('left_object', 'loitering')
          and h.at >= coalesce($6, '-infinity'::timestamptz)),
      (extract(epoch from min(first)) * 1000000)::bigint, (array_agg(still order by start desc))[1],
      $9::jsonb -> contribution.event::text, pg_current_xact_id()::text::bigint + changes_ahead()) end
from contribution
  left join unnest($3::text[]::uuid[], $4::text[], $5::text[], $7::bigint[])
    as told (id, said, by, arrived) on id = event
where tenant = $1 and event = any($2::text[]::uuid[])
  and start >= coalesce($6, '-infinity'::timestamptz)
group by tenant, event, camera, said, by, arrived
returning {{event_content}}, still, arrived, former_classes, moves;

-- name: add_to_outbox
-- Adds messages to the outbox, which the control process publishes.
insert into kilocam.outbox (tenant, topic, body)
select $1, $2, body from jsonb_array_elements($3) body;

-- name: add_changes_to_outbox
-- Adds changes of many cameras to the outbox; the topic ends with the camera.
insert into kilocam.outbox (tenant, topic, body)
select $1, $2 || '.' || (body->>'camera'), body from jsonb_array_elements($3) body;

-- name: put_checkpoint
-- Saves up to which position all windows of some partitions are finished.
insert into checkpoint (tenant, partition, version, position)
select $1, partition, $2, position from unnest($3::smallint[], $4::text[]) each (partition, position)
order by partition
on conflict (tenant, partition, version) do update set position = excluded.position,
  updated = now();

-- name: checkpoint
-- The saved positions of some partitions and subpartitions.
select partition, position from checkpoint
where tenant = $1 and partition = any($2::smallint[]) and version = $3;

-- name: put_member
-- Records that a partition has windows of a tenant.
insert into partition_tenant (tenant, partition, member) values ($1, $2, $3)
on conflict do nothing;

-- name: members
-- Tenants with windows in a partition.
select member from partition_tenant where tenant = $1 and partition = $2 order by member;

-- name: settled
-- Recently finished windows of a partition after a position. The few rows of counts give its
-- cameras. Folded windows have left the queue.
select camera, start as start_us from window_state
where tenant = $1 and version = $3 and start >= $4
  and (queue_epoch, queue_sequence) > ($5::bigint, $6::bigint)
  and camera = any(array(
    select distinct camera from window_count where tenant = $1 and partition = $2
      and hour >= date_trunc('hour', $4::timestamptz, 'UTC')));

-- name: last_objects
-- The contributions of objects in the last seconds ($4) in which each camera of a partition showed
-- any since a time; of each event the last two.
select camera, id, label, still, sights, appearance from (
  select c.camera, c.start, event::text as id, label, still, sights, appearance,
    row_number() over (partition by event order by c.start desc) as age
  from (select distinct camera from window_count where tenant = $1 and partition = $2
    and hour >= date_trunc('hour', $3::timestamptz, 'UTC')) cameras
  cross join lateral (
    select start from contribution
    where tenant = $1 and camera = cameras.camera and start >= $3 and sense = 'seen'
    order by start desc limit 1) newest
  join contribution c on c.tenant = $1 and c.camera = cameras.camera and c.start >= $3
    and c.start >= newest.start - $4 * interval '1 second' and c.sense = 'seen'
) recent where age <= 2 order by start, id;

-- name: events
-- A page of events, newest first, after the last one of the page before: events that began since
-- $11, and earlier ones that last over a day.
select {{event_columns}} from (
  (select * from event
  where {{on_page}} and {{has_attributes}}
    and ($11::timestamptz is null or start >= $11)
  order by start desc, id desc limit $10)
  union all
  (select * from event
  where {{on_page}} and {{has_attributes}}
    and start < $11 and ends - start > interval '24 hours'
  order by start desc, id desc limit $10)
) each
order by start desc, id desc limit $10;

-- name: event
-- One event, which began since a time.
select {{event_columns}} from event
where tenant = $1 and id = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz)
order by start limit 1;

-- name: sights
-- All positions of an event since a time, by contribution. Those of a second look overlap others.
select sights from contribution where tenant = $1 and event = $2::text::uuid
  and start >= coalesce($3, '-infinity'::timestamptz);

-- name: now_at
-- The first transaction that may still be open: all changes before it are committed and final.
select pg_snapshot_xmin(pg_current_snapshot())::text::bigint + changes_ahead();

-- name: changes
-- Events created or rebuilt after a cursor, in the order of changes.
select {{event_columns}} from event
where tenant = $1 and (changed, id) > ($2::bigint, $3::text::uuid)
  and changed < pg_snapshot_xmin(pg_current_snapshot())::text::bigint + changes_ahead()
order by changed, id limit $4;

-- name: withdraw
-- Records that published events were withdrawn.
insert into withdrawal (tenant, id, start, camera, class, former_classes)
select $1, each.*, array(select jsonb_array_elements_text($6::jsonb -> each.id::text))
from unnest($2::text[]::uuid[], $3::timestamptz[], $4::text[], $5::text[]) each (id)
on conflict (tenant, id, start) do update set changed = excluded.changed, class = excluded.class,
  former_classes = array(select distinct unnest(withdrawal.former_classes || excluded.former_classes));

-- name: former_classes
-- For events and withdrawn ones since a time: one of some classes that they have had.
select id::text as id, min(former) as label from (
  select id, former_classes from event
  where tenant = $1 and id = any($2::text[]::uuid[]) and start >= $3 and former_classes && $4::text[]
  union all
  select id, former_classes from withdrawal
  where tenant = $1 and id = any($2::text[]::uuid[]) and start >= $3 and former_classes && $4::text[]
) found cross join unnest(former_classes) former
where former = any($4::text[]) group by id;

-- name: withdrawals
-- Events withdrawn after a cursor and before a transaction, in the order of changes.
select id::text as id, start as start_us, camera, class as label, changed from withdrawal
where tenant = $1 and (changed, id) > ($2::bigint, $3::text::uuid) and changed < $4
order by changed, id limit $5;

-- name: cameras
-- Cameras with windows since a time.
select camera from offered_camera where tenant = $1 and last >= $2;

-- name: other_cameras
-- Cameras with windows that are not among some, with the names that they had when they were removed.
select camera, coalesce((select data->>'name' from document
  where tenant = $1 and kind = 'camera details' and id = camera), '') as name
from offered_camera where tenant = $1 and camera <> all($2::text[]) order by camera;

-- name: put_cameras
-- Saves the time of the last window of some cameras.
insert into offered_camera (tenant, camera, last)
select $1, camera, last from unnest($2::text[], $3::timestamptz[]) each (camera, last)
order by camera
on conflict (tenant, camera) do update set last = greatest(offered_camera.last, excluded.last);

-- name: seen
-- Those of some cameras that have events or window counts of any age.
select asked.camera from unnest($2::text[]) as asked(camera)
where exists (select from event e where e.tenant = $1 and e.camera = asked.camera)
  or exists (select from window_count c where c.tenant = $1 and c.camera = asked.camera);

-- name: counts
-- Windows by camera and outcome, since the hour that contains a time.
select camera, outcome, sum(windows)::bigint as windows, max(last) as last_us from window_count
where tenant = $1 and hour >= date_trunc('hour', $2::timestamptz, 'UTC')
  and ($3::text[] is null or camera = any($3))
group by camera, outcome order by camera, outcome;

-- name: stages
-- Totals of the analysis stages by camera, since the hour that contains a time.
select camera, stage, sum(seen)::bigint as seen, sum(passed)::bigint as passed,
  sum(cost_us)::bigint as cost_us
from stage_count
where tenant = $1 and hour >= date_trunc('hour', $2::timestamptz, 'UTC')
  and ($3::text[] is null or camera = any($3))
group by camera, stage order by camera, stage;

-- name: plan_each_time
-- Plans the following statements of this transaction for their own values. Only then are other
-- days' partitions skipped, and the vector indexes of single tenants used. $1 is the number of
-- candidates kept in a vector index search.
select set_config('plan_cache_mode', 'force_custom_plan', true),
  set_config('hnsw.ef_search', $1, true);

-- name: plan_once
-- Plans the following statements once a connection, for all values.
select set_config('plan_cache_mode', 'force_generic_plan', true);

-- name: search_words
-- The newest events that pass the filters and contain one of the words, ranked by matching words
-- and score (`Query.score`); with the words that each contains, and the number of matches.
with asked as materialized (
  select word, plainto_tsquery('english', word) as wanted from unnest($11::text[]) word
)
select {{event_columns}},
  array(select word from asked where document @@ wanted) as matched, rank, fitting
from (
  select *, count(*) over () as fitting, round((($9 + case when cardinality($11) = 1 then 1
      else (select count(*)::int from asked where document @@ wanted) end
    )::float8 / $10 * (0.5 + 0.5 * least(score, 1)))::numeric, 4) as rank
  from (
    select * from event
    where {{is_candidate}} and ($13::text[] is null or zones && $13)
      and document @@ websearch_to_tsquery('english', $12)
    order by start desc limit $7
  ) newest
  order by rank desc, start desc, id limit $8
) ranked
order by rank desc, start desc, ranked.id;

-- name: search_others
-- The same for the newest events with none of the words; without words ($11 is null) for all.
select {{event_columns}}, '{}'::text[] as matched, rank,
  count(*) over () as fitting
from (
  select *, round(($9::float8 / $10 * (0.5 + 0.5 * least(score, 1)))::numeric, 4) as rank from (
    select event.* from event
    where {{is_candidate}} and ($12::text[] is null or zones && $12)
      and ($11::text is null or not document @@ websearch_to_tsquery('english', $11))
    order by start desc limit $7
  ) newest
) ranked
order by rank desc, start desc, ranked.id limit $8;

-- name: has_lasting
-- Whether an event that began before a day ($2) and lasts over a day continues at a time ($3). This
-- is rare, so older partitions are searched only in this case.
select exists (select from event where tenant = $1 and start < $2 and ends >= $3
  and ends - start > interval '24 hours');

-- name: search_lasting
-- The same for events that began before the first searched day ($6) and last over a day.
with asked as materialized (
  select word, plainto_tsquery('english', word) as wanted from unnest($11::text[]) word
)
select {{event_columns}}, matched, rank
from (
  select *, round((($9 + cardinality(matched))::float8 / $10 * (0.5 + 0.5 * least(score, 1)))::numeric,
    4) as rank
  from (
    select event.*, array(select word from asked where document @@ wanted) as matched from event
    where tenant = $1 and ($2::text[] is null or camera = any($2))
      and ($3::text[] is null or class = any($3)) and ($13::text[] is null or zones && $13)
      and ($4::timestamptz is null or ends >= $4) and ($5::timestamptz is null or start < $5)
      and start < $6 and ends - start > interval '24 hours'
    order by start desc limit $7
  ) newest
) ranked
where not $12 or matched <> '{}'
order by rank desc, start desc, ranked.id limit $8;

-- name: found
-- Events by id, which begin between two times, so that only those days are searched. `limit` stops
-- the server from joining with all events.
select event.* from unnest($2::text[]::uuid[], $3::timestamptz[], $4::timestamptz[])
  as asked (event, since, until)
  cross join lateral (
    select {{event_columns}}
    from event where tenant = $1 and id = asked.event and start >= since and start <= until limit 1
  ) event;

-- name: meant
-- The words that full-text search uses at all: not "out", not "very".
select word from unnest($1::text[]) word where numnode(plainto_tsquery('english', word)) > 0;

-- name: search_like
-- The same for misspelt classes, cameras and texts, among the newest events that pass the filters;
-- needs pg_trgm.
select *, '{}'::text[] as matched from (
  select {{event_columns}}
  from event
  where tenant = $1 and ($2::text[] is null or camera = any($2))
    and ($3::text[] is null or class = any($3)) and ($9::text[] is null or zones && $9)
    and ($4::timestamptz is null or ends >= $4) and ($5::timestamptz is null or start < $5)
    and ($8::timestamptz is null or start >= $8)
  order by start desc limit $7
) newest
where exists (select from unnest($6::text[]) word
  where word_similarity(word, concat_ws(' ', label, camera, text)) >= 0.5)
order by start_us desc;

-- name: has_trigrams
-- Whether the server has pg_trgm.
select exists (select from pg_extension where extname = 'pg_trgm');

-- name: has_vectors
-- Whether vectors can be stored: the server had pgvector when the tables were created.
select exists (select from pg_attribute
  where attrelid = to_regclass('likeness') and attname = 'vector' and not attisdropped);

-- name: drop_likeness
-- Deletes the embeddings of events, by one model or (null) by all; the events began since a time,
-- or at any time.
delete from likeness where tenant = $1 and event = any($2::text[]::uuid[])
  and ($3::text is null or model = $3) and start >= coalesce($4, '-infinity'::timestamptz);

-- name: drop_picture_checks
-- Deletes a vision model's answers about events that began since a time, or at any time.
delete from picture_check where tenant = $1 and event = any($2::text[]::uuid[])
  and at >= coalesce($3, '-infinity'::timestamptz);

-- name: similar
-- Events with the most similar embeddings of the same model. `halfvec(0)` is a placeholder for the
-- vector length, which an index fixes. Days with an index for this tenant and model
-- (`partition_maintenance.py`) use it, and compare those that it misses; on others all are compared.
with wanted as not materialized (
  select * from likeness
  where tenant = $1 and model = $3 and ($4::text[] is null or label = any($4))
    and start >= $5 and start < $6 and ($7::text[] is null or camera = any($7))
)
select event::text as id, min(start) as start_us, min(distance) as distance from (
  (select event, start, vector::halfvec(0) <=> $2::text::halfvec(0) as distance from wanted
  order by vector::halfvec(0) <=> $2::text::halfvec(0) limit $8)
  union all
  select event, start, vector::halfvec(0) <=> $2::text::halfvec(0) from wanted where is_isolated
) near group by event order by distance, event limit $8;

-- name: put_likenesses
-- Saves embeddings; all vectors come as one array, with the position where each ends.
insert into likeness (tenant, camera, start, event, label, model, at, vector)
select $1, camera, start, event, label, model, at, ($8::real[])[after + 1:until]::halfvec
from unnest($2::text[], $3::timestamptz[], $4::text[]::uuid[], $5::text[], $6::text[],
  $7::timestamptz[], $9::int[], $10::int[])
  each (camera, start, event, label, model, at, after, until)
on conflict (tenant, start, event, model) do update set label = excluded.label,
  at = excluded.at, vector = excluded.vector;

-- name: try_lock
-- Tries to take a lock until the session ends.
select pg_try_advisory_lock($1);

-- name: limit_memory
-- Limits index builds of this session to one core and this much memory. Only plans for given values
-- use the vector index of a tenant.
select set_config('maintenance_work_mem', $1, false),
  set_config('max_parallel_maintenance_workers', '0', false),
  set_config('plan_cache_mode', 'force_custom_plan', false);

-- name: is_vacuumed
-- Whether a table was vacuumed since a time; null if it does not exist.
select coalesce(last_vacuum > $2, false) from pg_stat_user_tables where relid = to_regclass($1);

-- name: groups_to_index
-- Tenants and models with many vectors in a time range; control only.
select tenant, model, count(*) as vectors from likeness where start >= $1 and start < $2
group by tenant, model having count(*) >= $3 order by tenant, model;

-- name: vector_length
-- The length of a tenant's vectors by one model; control only.
select vector_dims(vector) from likeness
where tenant = $1 and model = $2 and start >= $3 and start < $4 limit 1;

-- name: is_index_whole
-- Whether an index is complete; null if it does not exist.
select indisvalid from pg_index where indexrelid = to_regclass($1);

-- name: vector_index
-- The statement that creates an index for a tenant's vectors of one day and model, concurrently
-- with writers.
select format('create index concurrently %I on %I using hnsw ((vector::halfvec(%s)) '
  'halfvec_cosine_ops) where tenant = %L and model = %L', $1::text, $2::text, $3::int, $4::text,
  $5::text);

-- name: checked_vectors
-- How many vectors a complete index had when it was last checked; null if there is no such index.
select coalesce(obj_description(indexrelid, 'pg_class'), '0')::bigint from pg_index
where indexrelid = to_regclass($1) and indisvalid;

-- name: find_isolated
-- Up to $4 vectors of a day (`@day`) that a search for themselves does not find, the farthest first.
-- Then those twice as far from the next as usual: a search for a similar vector can miss them.
with checked as materialized (
  select start, event, nearest > $3 as is_missed, next from @day own, lateral (
    select min(distance) as nearest, max(distance) as next from (
      select vector::halfvec(0) <=> own.vector::halfvec(0) as distance from @day
      where tenant = $1 and model = $2
      order by vector::halfvec(0) <=> own.vector::halfvec(0) limit 2) two
  ) found
  where tenant = $1 and model = $2
)
select start as start_us, event::text as id from checked
where is_missed or next > 2 * (select percentile_cont(0.5) within group (order by next) from checked)
order by is_missed desc, next desc limit $4;

-- name: mark_isolated
-- Has searches compare some vectors beside the index.
update likeness set is_isolated = true
where tenant = $1 and model = $2 and not is_isolated and tenant not in (select fenced_tenants())
  and (start, event) in (select * from unnest($3::timestamptz[], $4::text[]::uuid[]))
  and start = any($3);

-- name: has_rows
-- Whether a table had this many rows when it was last analysed; null if it does not exist.
select reltuples >= $2::int from pg_class where oid = to_regclass($1);

-- name: camera_class_index
-- The statement that creates an index for a day's events of one camera and class.
select format('create index concurrently %I on %I (tenant, camera, class, start desc) '
  'with (fillfactor = 100)', $1::text, $2::text);

-- name: models_to_index
-- Models with many vectors in a time range, and the length of these; control only.
select model, (select vector_dims(vector) from likeness
    where model = many.model and start >= $1 and start < $2 limit 1) as length
from (select model from likeness where start >= $1 and start < $2
  group by model having count(*) >= $3) many
order by model;

-- name: label_index
-- The statement that creates an index with all that `similar` reads of a day's vectors of one model.
select format('create index concurrently %I on %I (tenant, label, start) '
  'include (event, camera, vector) with (fillfactor = 100) where model = %L', $1::text, $2::text,
  $3::text);

-- name: old_days
-- Partitions of some tables before a day, the oldest first; control only.
select c.oid::regclass::text as name from pg_inherits i join pg_class c on c.oid = i.inhrelid
where i.inhparent = any(select to_regclass(name) from unnest($1::text[]) name)
  and c.relname ~ '_[0-9]{8}$' and to_date(right(c.relname, 8), 'YYYYMMDD') < $2::text::date
order by right(c.relname, 8), 1;

-- name: is_tuned
-- Whether a table has a storage parameter.
select reloptions is not null from pg_class where oid = $1::text::regclass;

-- name: wait_briefly
-- Limits how long this transaction waits for a lock, since later users of the table wait behind it.
select set_config('lock_timeout', $1, true);

-- name: clock_memory
-- The saved time by which the control process decides which days are old; without it, the start of
-- the newest window.
select memory, (select max(last) from offered_camera) as newest_us
from (select) one left join retention_clock on true;

-- name: moves_seen
-- Changes whenever a tenant has moved to this shard.
select sum(epoch) from fence where is_open;

-- name: drop_old_alerts
-- Deletes up to $2 alerts of all tenants from before a time in microseconds. `at` alone does not
-- tell: it is from the clock of the database, which may have been behind.
delete from alert where ctid = any(array(
  select ctid from alert
  where at < to_timestamp($1::bigint / 1e6) and start < to_timestamp($1::bigint / 1e6)
    and tenant not in (select fenced_tenants()) limit $2));

-- name: drop_old_hearing
-- Deletes up to $2 ranges of speech of removed cameras, whose analysis ended before a time.
delete from hearing where ctid = any(array(
  select ctid from hearing stored where until < $1 and {{camera_is_gone}} limit $2));

-- name: drop_old_sound_progress
-- The same for sounds.
delete from sound_progress where ctid = any(array(
  select ctid from sound_progress stored where until < $1 and {{camera_is_gone}} limit $2));

-- name: drop_old_cameras
-- Forgets up to $2 removed cameras whose last day was before a time.
delete from offered_camera where ctid = any(array(
  select ctid from offered_camera stored where last < $1 and {{camera_is_gone}} limit $2));

-- name: drop_old_marks
-- Deletes up to $2 marks of all tenants for events before a time, unless these stay as imported.
delete from seen_mark where ctid = any(array(
  select ctid from seen_mark where ends <= $1
    and not exists (select from imported_range r where r.tenant = seen_mark.tenant
      and r.camera = seen_mark.camera and r.start <= seen_mark.ends and r.ends >= seen_mark.start)
    and tenant not in (select fenced_tenants()) limit $2));

-- name: drop_old_corrections
-- Deletes up to $2 corrections of all tenants that were made before a time. Those with a pattern stay.
delete from correction where ctid = any(array(
  select ctid from correction where pattern is null and at < $1
    and tenant not in (select fenced_tenants()) limit $2));

-- name: drop_counted_day
-- If $1 is the name of a partition of `event`, ends the use of that day's sums.
delete from counted_day where 'event_' || to_char(day at time zone 'UTC', 'YYYYMMDD') = $1;

-- name: drop_old_sums
-- Deletes up to $2 sums of all tenants for dropped days before a time.
delete from event_count where ctid = any(array(
  select ctid from event_count where day < $1 and (tenant, day) not in (select tenant, day from counted_day)
    and tenant not in (select fenced_tenants()) limit $2));

-- name: remember_clock
-- Saves the time that `clock_memory` returns.
insert into retention_clock (memory) values ($1) on conflict (single) do update set memory = $1;

-- name: has_day
-- Whether the control process has prepared the database: the day's partition exists, the last
-- migration ran, and change numbers continue.
select case when to_regclass($1) is null or to_regproc('follow_server') is null then false
  else obj_description(to_regproc('changes_ahead'), 'pg_proc') = (
    select system.system_identifier || '/' || checkpoint.timeline_id
    from pg_control_system() system, pg_control_checkpoint() checkpoint
  ) end;

-- name: follow_server
-- Makes new changes come after all earlier ones; returns whether that was necessary.
select follow_server($1);

-- name: unheard
-- Audio of some cameras that waits for speech or sound recognition; live ranges count up to now.
select camera, lower(span) as start_us, upper(span) as end_us from (
  select camera, range_agg(tstzrange(until, coalesce(ends, $3))) as spans from (
    select tenant, camera, until, ends from hearing
    union all select tenant, camera, until, ends from sound_progress
  ) each
  where tenant = $1 and camera = any($2) and until < coalesce(ends, $3) group by camera
) merged, unnest(spans) span
order by camera, start_us;

-- name: needs_caption
-- Whether an event exists, has no caption, and may get one.
select true from event where tenant = $1 and id = $2::text::uuid and description = ''
  and not exists (select from erased_event where tenant = $1 and event = $2::text::uuid);

-- name: note_no_caption
-- A model has looked, and has nothing to say. This is no news.
update event set described_by = $3 where tenant = $1 and id = $2::text::uuid and description = '';

-- name: reserve_caption
-- Counts one more caption of a day; returns nothing if the budget is used up.
insert into description_budget (tenant, day, asked) values ($1, $2::date, 1)
on conflict (tenant, day) do update set asked = description_budget.asked + 1
where description_budget.asked < $3 returning asked;

-- name: release_caption
-- Returns a reserved caption that was not made.
update description_budget set asked = asked - 1
where tenant = $1 and day = $2::date and asked > 0;

-- name: delete_old_budgets
-- Deletes the counts of old days.
delete from description_budget where tenant = $1 and day < $2::date - 7;

-- name: save_caption
-- Saves the caption of an event that has none; returns the event.
update event set description = $3, described_by = $4, words = words || ' ' || $3,
  changed = pg_current_xact_id()::text::bigint + changes_ahead()
where tenant = $1 and id = $2::text::uuid and description = ''
returning {{event_content}};

-- name: drop_site_events
-- Deletes the contributions of a site's events before they are stored again; they began since a
-- time, or at any time. Returns their cameras.
delete from contribution
where tenant = $1 and event = any($2::text[]::uuid[]) and start >= coalesce($3, '-infinity'::timestamptz)
returning event::text as id, camera;

-- name: hours
-- Windows by camera, hour and outcome since the hour that contains a time; of all pipeline
-- versions.
select camera, hour as hour_us, outcome, sum(windows)::bigint as windows, max(last) as last_us
from window_count where tenant = $1 and hour >= date_trunc('hour', $2::timestamptz, 'UTC')
group by camera, hour, outcome order by hour, camera, outcome;

-- name: put_hours
-- Replaces the window counts of a site for some hours.
insert into window_count (tenant, version, camera, hour, outcome, partition, windows, last)
select $1, $2, * from unnest($3::text[], $4::timestamptz[], $5::text[], $6::smallint[], $7::bigint[],
  $8::timestamptz[])
order by 1, 2, 3, 4, 5
on conflict (tenant, camera, hour, version, outcome) do update set windows = excluded.windows,
  last = excluded.last;
