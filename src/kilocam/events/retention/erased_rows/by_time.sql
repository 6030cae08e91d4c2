-- Each query has the name of its table. It erases up to $5 rows of the tenant $1 and the camera $2 in
-- [$3, $4), and does not find them again.

-- name: contribution
-- Those whose event was dropped with its first day.
delete from contribution where tenant = $1 and camera = $2 and (start, event) in (
  select start, event from contribution where tenant = $1 and camera = $2
    and start >= $3::timestamptz - interval '1 minute' and start < $4::timestamptz + interval '1 minute'
    and first >= $3 and last < $4 limit $5);

-- name: rule_hit
-- Also those of several objects together.
delete from rule_hit where tenant = $1 and camera = $2 and at = any(array(
  select at from rule_hit where tenant = $1 and camera = $2 and at >= $3 and at < $4 limit $5));

-- name: likeness
-- By the moment of the picture.
delete from likeness where tenant = $1 and (start, event, model) in (
  select start, event, model from likeness
  where tenant = $1 and camera = $2 and at >= $3 and at < $4 limit $5);

-- name: picture_check
-- By the moment of the picture.
delete from picture_check where tenant = $1 and at >= $3 and at < $4 and (event, at) in (
  select event, at from picture_check
  where tenant = $1 and camera = $2 and at >= $3 and at < $4 limit $5);

-- name: window_pictures
-- With the margins of `skip_erased_window`, or from the start of a longer window.
delete from window_pictures where tenant = $1 and camera = $2 and start = any(array(
  select start from window_pictures where tenant = $1 and camera = $2
    and start >= least($3::timestamptz - interval '10 s',
      (select min(start) from camera_windows($1, $2, $3 - interval '1 minute', $3) where ends > $3))
    and start < $4::timestamptz + interval '10 s' limit $5));

-- name: window_state
-- A window stays counted, and loses the place of its motion.
update window_state set changed = '[0, 0, 1, 1]'
where tenant = $1 and camera = $2 and changed is not null and start = any(array(
  select start from window_state where tenant = $1 and camera = $2 and changed <> '[0, 0, 1, 1]'
    and start >= $3::timestamptz - interval '1 minute' and ends > $3 and start < $4 limit $5));

-- name: correction
-- Pictures and patterns, also of events that go on or have expired.
update correction set pattern = null, grid = null, picture = null, at = clock_timestamp()
where tenant = $1 and event = any(array(
  select event from correction where tenant = $1 and camera = $2 and best >= $3 and best < $4
    and coalesce(pattern, picture) is not null limit $5));

-- name: state_example
-- Analysts read the examples of a changed box again.
with chosen as (
  select e.box, at from state_example e join state_box b on b.tenant = $1 and b.id = e.box
  where e.tenant = $1 and camera = $2 and at >= $3 and at < $4 limit $5
), touched as (
  update state_box set changed = clock_timestamp() where tenant = $1 and id in (select box from chosen)
)
delete from state_example where tenant = $1 and (box, at) in (select box, at from chosen);

-- name: state_doubt
-- By the moment of the picture.
delete from state_doubt where tenant = $1 and (box, at) in (
  select d.box, at from state_doubt d join state_box b on b.tenant = $1 and b.id = d.box
  where d.tenant = $1 and camera = $2 and at >= $3 and at < $4 limit $5);

-- name: camera_health
-- The usual view, if it was saved in the time.
update camera_health set usual_view = null, view_saved = null
where tenant = $1 and camera = $2 and view_saved >= $3 and view_saved < $4 and $5::int > 0;

-- name: notification
-- Also those that refer to an event of a region.
delete from notification where tenant = $1 and id = any(array(
  select id from notification
  where tenant = $1 and camera = $2 and event <> '' and at >= $3 and at < $4 limit $5));

-- name: stream_letter
-- They may outlast their events. A withdrawal has no end, and stays.
delete from stream_letter where tenant = $1 and (stream, place) in (
  select stream, place from stream_letter where tenant = $1 and camera = $2
    and (body->>'end')::timestamptz >= date_trunc('milliseconds', $3::timestamptz)
    and (body->>'start')::timestamptz < $4 limit $5);
