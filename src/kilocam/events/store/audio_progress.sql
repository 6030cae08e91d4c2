-- name: audio_progress
-- Unfinished audio ranges of a camera.
select start as start_us, until as until_us, ends as ends_us from {{progress}}
where tenant = $1 and camera = $2 and (until >= ends and {{keeps_first}}
  and start = (select min(start) from {{progress}} where tenant = $1 and camera = $2)) is not true
order by start;

-- name: end_audio_range
-- Ends the live range that began at a time; its remaining part is analysed later.
update {{progress}} set ends = greatest(until, $3)
where tenant = $1 and camera = $2 and ends is null and start = $4;

-- name: end_live_audio
-- Ends the live ranges of cameras that have no audio any more.
update {{progress}} set ends = greatest(until, each.since)
from unnest($2::text[], $3::timestamptz[]) each (camera, since)
where {{progress}}.tenant = $1 and {{progress}}.camera = each.camera and ends is null;

-- name: start_live_audio
-- Starts a live range if there is none.
insert into {{progress}} (tenant, camera, start, until)
select $1, $2, $3::timestamptz, $3::timestamptz
where not exists (select from {{progress}} where tenant = $1 and camera = $2 and ends is null)
on conflict (tenant, camera, start) do update set ends = null;

-- name: advance_audio_range
-- Moves the progress of a range forward, if it is where the caller expects it.
update {{progress}} set until = $5
where tenant = $1 and camera = $2 and start = $3 and until <= $4
  and (ends is null or $5 <= ends) returning true;

-- name: save_silence
-- Moves the progress of ranges without an event.
update {{progress}} set until = each.until
from unnest($2::text[], $3::timestamptz[], $4::timestamptz[]) each (camera, start, until)
where {{progress}}.tenant = $1 and {{progress}}.camera = each.camera and {{progress}}.start = each.start
  and {{progress}}.until < each.until;

-- name: delete_finished_audio
-- Deletes ranges that are completely analysed. The first one may stay, to tell when analysis began.
delete from {{progress}} where tenant = $1 and camera = $2 and until >= ends and not ({{keeps_first}}
  and start = (select min(start) from {{progress}} where tenant = $1 and camera = $2));
