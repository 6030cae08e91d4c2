-- A part of a camera's picture whose states users teach.
create table state_box (
  tenant text not null,
  id text not null,
  camera text not null,
  name text not null,
  box jsonb not null,
  -- A list of {name, words}.
  states jsonb not null,
  -- A list of {state, model, vector}: the embeddings of the words.
  words jsonb not null default '[]',
  changed timestamptz not null default clock_timestamp(),
  -- What analysis has last seen; an empty state is unknown.
  state text not null default '',
  reason text not null default '',
  since timestamptz not null default 'epoch',
  seen timestamptz not null default 'epoch',
  primary key (tenant, id)
);
create index on state_box (tenant, camera);
select kilocam.secure('state_box');
grant select, insert, update, delete on state_box to kilocam_app;

-- A picture that a user has sorted. It outlasts its footage.
create table state_example (
  tenant text not null,
  box text not null,
  at timestamptz not null,
  state text not null,
  model text not null,
  appearance bytea not null,
  picture bytea not null,
  primary key (tenant, box, at)
);
select kilocam.secure('state_example');
grant select, insert, update, delete on state_example to kilocam_app;

-- A picture whose state analysis could not tell. It is shown from the footage.
create table state_doubt (
  tenant text not null,
  box text not null,
  at timestamptz not null,
  guess text not null,
  model text not null,
  appearance bytea not null,
  primary key (tenant, box, at)
);
select kilocam.secure('state_doubt');
grant select, insert, update, delete on state_doubt to kilocam_app;
