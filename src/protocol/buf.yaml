version: v2
lint:
  use:
    - STANDARD
  except:
    # The service is named Lockkeeper, not LockkeeperService: its name is part of each address (POST /lockkeeper.v1.Lockkeeper/Acquire).
    - SERVICE_SUFFIX
breaking:
  # A field may be deleted if its number and name stay reserved. The test of the surface then demands a step in the changelog.
  use:
    - FILE
    - FIELD_NO_DELETE_UNLESS_NAME_RESERVED
    - FIELD_NO_DELETE_UNLESS_NUMBER_RESERVED
  except:
    - FIELD_NO_DELETE
