-- Deletes the rows of old orders from lockkeeper_fences. Run it regularly, as one query or with psql -f.
-- A holder that pauses for less than pause_max stays fenced. Read docs/use/guards.md before you change the prefix.
do $$
declare
  pruned_prefix constant text := 'shop/orders/';
  -- Unlike '7 days', this is not an hour shorter when summer time begins.
  pause_max constant interval := interval '168 hours';
  old_token bigint;
  api_role text;
begin
  -- If another run is in progress, it does the work.
  if not pg_try_advisory_xact_lock(hashtext('lockkeeper_prunings')) then
    return;
  end if;

  -- Unlike "if not exists", this needs the privilege only if the table is missing.
  if to_regclass('lockkeeper_prunings') is null then
    create table lockkeeper_prunings (
      prefix text,
      token bigint,
      seen_at timestamptz not null,
      primary key (prefix, token)
    );
  end if;

  -- Older projects of Supabase give each new table to the callers of its API. With a forged record, they could have all tokens deleted.
  for api_role in select distinct rolname from pg_class, aclexplode(relacl) join pg_roles on pg_roles.oid = grantee
    where pg_class.oid = to_regclass('lockkeeper_prunings') and rolname in ('anon', 'authenticated') and grantee <> relowner
  loop
    execute concat('revoke all on lockkeeper_prunings from ', api_role);
  end loop;

  -- Tokens only grow, so every smaller token was granted before this moment.
  insert into lockkeeper_prunings
    select pruned_prefix, max(token), clock_timestamp() from lockkeeper_fences
    where starts_with(name, pruned_prefix) having count(*) > 0
    on conflict do nothing;

  -- This is null until a record is old enough, and then nothing is deleted.
  select max(token) into old_token from lockkeeper_prunings
    where prefix = pruned_prefix and seen_at <= now() - pause_max;
  delete from lockkeeper_prunings where prefix = pruned_prefix and token < old_token;

  -- A row that a transaction has locked is left for the next run. A name like "seats#3" has two companion rows, which have a tab in
  -- their names. Their tokens can be 0 while they are in use, so they are deleted only together with the row of that name.
  with old as (
    select name from lockkeeper_fences
    where starts_with(name, pruned_prefix) and token < old_token and strpos(name, chr(9)) = 0
    for update skip locked
  )
  delete from lockkeeper_fences
    where name in (select unnest(array[name, name || chr(9) || 'lock', name || chr(9) || 'permit']) from old);
end
$$;
