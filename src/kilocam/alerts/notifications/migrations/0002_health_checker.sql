-- Which API server checks the health of a tenant's cameras. Servers that see a camera differently
-- would otherwise report and forget its fault in turns.
create table health_checker (
  tenant text primary key,
  holder text not null,
  until timestamptz not null
);
select kilocam.secure('health_checker');
grant select, insert, update, delete on health_checker to kilocam_app;
