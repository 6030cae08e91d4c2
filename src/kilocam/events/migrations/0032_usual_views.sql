-- What a camera usually shows, so that `moved` and `out_of_focus` outlast a restart of analysis.
alter table camera_health add column usual_view bytea, add column view_saved timestamptz;
