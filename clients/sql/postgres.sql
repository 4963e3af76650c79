-- Lockkeeper's check of a fencing token, for PostgreSQL. See docs/use/fencing.md.
-- This is one statement. It can run again, also in two processes at once, and then replaces the procedure and the function.
-- To use another schema, replace every "public." in this file.
do $install$
declare
  other_schema text;
  api_role text;
begin
-- The guards of the libraries take the same lock, and share the table.
perform pg_advisory_xact_lock(hashtext('lockkeeper_fences'));

select cast(relnamespace as regnamespace) into other_schema from pg_class
  where relname = 'lockkeeper_fences' and relkind in ('r', 'p') and relpersistence <> 't';
if found and to_regclass('public.lockkeeper_fences') is null then
  raise using errcode = '55000', message = concat(
    'lockkeeper_fences is in the schema ', other_schema, ', and a second table would fence nothing; ',
    'replace every "public." in this file with "', other_schema, '.", and run it again');
end if;

create table if not exists public.lockkeeper_fences (name text primary key, token bigint not null);

-- Older projects of Supabase give each new table to the callers of its API, who could then delete tokens.
for api_role in select distinct rolname from pg_class, aclexplode(relacl) join pg_roles on pg_roles.oid = grantee
  where pg_class.oid = cast('public.lockkeeper_fences' as regclass) and rolname in ('anon', 'authenticated') and grantee <> relowner
loop
  begin
    execute concat('revoke all on public.lockkeeper_fences from ', api_role);
  exception when insufficient_privilege then
    raise warning using message = concat('lockkeeper_fences stays open to ', api_role, '; run this file as the owner of the table');
  end;
end loop;

-- Call this first in a transaction. It fails with LK001 if a later holder has committed.
-- Otherwise it keeps other holders out until the transaction ends.
create or replace procedure public.lockkeeper_fence(lock_name text, lock_token bigint) language plpgsql as $$
declare
  error_here text;
  error_in_transaction text;
  idle_limit interval = current_setting('idle_in_transaction_session_timeout');
  newest bigint;
begin
  if (octet_length(lock_name) between 1 and 528 and strpos(lock_name, chr(9)) = 0 and lock_token > 0) is not true then
    raise 'lockkeeper_fence needs the name of a lock and its positive token' using errcode = '22023';
  end if;

  -- No function says whether the caller has begun a transaction. Both commits always fail, and for different reasons only if it has not.
  begin commit; exception when invalid_transaction_termination then error_here = sqlerrm; end;
  begin execute 'do ''begin commit; end'''; exception when invalid_transaction_termination then error_in_transaction = sqlerrm; end;
  if (error_here = error_in_transaction) is not true then
    raise 'lockkeeper_fence protects nothing in autocommit mode; begin a transaction first' using errcode = '25P01';
  end if;

  if to_regclass('lockkeeper_fences') <> cast('public.lockkeeper_fences' as regclass) then
    raise 'the search path leads to a second table lockkeeper_fences; let all holders use public.lockkeeper_fences' using errcode = '55000';
  end if;

  -- The snapshot is already taken. It has all commits of earlier holders only if this token was committed before it.
  if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
    if not exists (select from public.lockkeeper_fences where name = lock_name and token >= lock_token) then
      raise 'at this isolation level, first call lockkeeper_fence in a "read committed" transaction, and commit that' using errcode = 'LK003';
    end if;
  end if;

  -- Without a limit, a frozen holder would keep its successor out for ever.
  if idle_limit = interval '0' then
    set local idle_in_transaction_session_timeout = '10s';
  elsif idle_limit >= interval '24 hours' then
    -- Hosted servers come with such a limit. One that is set for a database, a role or a session is the choice of the application.
    if (select source from pg_settings where name = 'idle_in_transaction_session_timeout') in ('configuration file', 'command line', 'environment variable') then
      set local idle_in_transaction_session_timeout = '10s';
    end if;
  end if;

  -- This locks the row even if it changes nothing.
  insert into public.lockkeeper_fences as fence (name, token) values (lock_name, lock_token)
    on conflict (name) do update set token = lock_token where fence.token < lock_token;
  select token into newest from public.lockkeeper_fences where name = lock_name;
  if (newest = lock_token) is not true then
    raise using errcode = 'LK001', message = concat(
      'token ', lock_token, ' is refused: a later holder of "', lock_name, '" has stored token ', newest, '. Stop the work, or acquire the lock again');
  end if;

  -- The trigger reads this list, which ends with the transaction.
  perform set_config('lockkeeper.fenced', concat_ws(chr(9), nullif(current_setting('lockkeeper.fenced', true), ''), lock_name), true);
end $$;

-- A trigger with this function fails with LK002 unless the transaction has called lockkeeper_fence for the right lock.
-- Its arguments are the name of the table's lock, or the prefix and the column that form the name of each row's lock.
create or replace function public.lockkeeper_require_fence() returns trigger language plpgsql as $$
declare
  needed text[] = array[tg_argv[0]];
  lock_name text;
begin
  if tg_nargs = 2 and tg_level = 'ROW' then
    -- An update of that column needs the locks of both values.
    execute concat('select array[$1 || cast(($2).', quote_ident(tg_argv[1]), ' as text), $1 || cast(($3).', quote_ident(tg_argv[1]), ' as text)]')
      into needed using tg_argv[0], coalesce(old, new), coalesce(new, old);
  elsif tg_nargs <> 1 then
    raise using errcode = '22023', message = concat(
      'the trigger ', tg_name, ' needs the name of a lock, or "for each row" with a prefix and a column');
  end if;
  foreach lock_name in array needed loop
    if (lock_name = any (string_to_array(current_setting('lockkeeper.fenced', true), chr(9)))) is not true then
      raise using errcode = 'LK002', message = concat(
        tg_op, ' on ', tg_table_name, ' needs the lock ', quote_nullable(lock_name), '; call lockkeeper_fence first in this transaction');
    end if;
  end loop;
  return coalesce(new, old);
end $$;
end $install$;
