-- Like `hearing`, for sounds: they are analysed apart from speech, which may be minutes behind.
create table sound_progress (
  tenant text not null,
  camera text not null,
  start timestamptz not null,
  until timestamptz not null,
  ends timestamptz,
  primary key (tenant, camera, start)
);
select kilocam.secure('sound_progress');
grant select, insert, update, delete on sound_progress to kilocam_app;
