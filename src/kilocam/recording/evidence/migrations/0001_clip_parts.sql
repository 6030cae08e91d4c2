-- Kept clips of several API servers that have no object store, in parts of one size.
create table clip_part (
  tenant text not null,
  clip text not null,
  number int not null,
  data bytea not null,
  primary key (tenant, clip, number)
);
-- Video does not compress, and a range of an uncompressed value is read without the rest.
alter table clip_part alter column data set storage external;
select kilocam.secure('clip_part');
grant select, insert, update, delete on clip_part to kilocam_app;
