-- A hash of the masks behind which all positions of the event lie (`visibility/hidden_marks.py`).
-- Null: not known. A rebuilt event begins without one.
alter table event add column hidden_by bigint;
grant update (hidden_by) on event to kilocam_app;
