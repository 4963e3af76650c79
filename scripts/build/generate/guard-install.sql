-- This is what install() of every guard for PostgreSQL sends, at the level "read committed". "npm run generate" copies it into the libraries.
do $$
declare
  own oid;
  shared oid;
  shared_schema text;
  api_role text;
begin
  -- Two processes must not create the table at the same time.
  if to_regclass('lockkeeper_fences') is null then
    perform pg_advisory_xact_lock(hashtext('lockkeeper_fences'));
  end if;

  -- If there are several tables, the one in "public" counts, or else the oldest.
  select oid, cast(relnamespace as regnamespace) into shared, shared_schema from pg_class
    where relname = 'lockkeeper_fences' and relkind in ('r', 'p') and relpersistence <> 't'
    order by relnamespace is distinct from to_regnamespace('public'), oid limit 1;
  own = to_regclass('lockkeeper_fences');

  -- A view of the shared table is not a second one.
  if shared is not null and own is distinct from shared and not exists (select from pg_class where oid = own and relkind = 'v')
    and current_setting('lockkeeper.table_per_schema', true) is distinct from 'on' then
    raise using errcode = '55000', message = concat(
      'lockkeeper_fences is in the schema ', shared_schema, ', and a second table would fence nothing; ',
      case when own is not null then concat('move the tokens of the table in ', (select cast(relnamespace as regnamespace) from pg_class where oid = own), ' there and drop it, ') end,
      'add ', shared_schema, ' to the search_path of ', current_user, ', and grant it usage on that schema and select, insert and update on the table. ',
      'For tenants that never share a lock, set the option tablePerSchema (table_per_schema in Python)');
  end if;

  if own is null then
    create table lockkeeper_fences (name text primary key, token bigint not null);
    -- Older projects of Supabase give each new table to the callers of its API, who could then delete tokens.
    for api_role in select rolname from pg_roles where rolname in ('anon', 'authenticated') and rolname <> current_user loop
      execute concat('revoke all on lockkeeper_fences from ', api_role);
    end loop;
  end if;
end $$
