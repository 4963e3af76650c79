from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class NoticeKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    NOTICE_KIND_UNSPECIFIED: _ClassVar[NoticeKind]
    NOTICE_KIND_LOST: _ClassVar[NoticeKind]
    NOTICE_KIND_RELEASE_REQUESTED: _ClassVar[NoticeKind]

class ClaimMode(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    CLAIM_MODE_UNSPECIFIED: _ClassVar[ClaimMode]
    CLAIM_MODE_EXCLUSIVE: _ClassVar[ClaimMode]
    CLAIM_MODE_SHARED: _ClassVar[ClaimMode]
    CLAIM_MODE_PERMITS: _ClassVar[ClaimMode]
    CLAIM_MODE_MEMBER: _ClassVar[ClaimMode]
    CLAIM_MODE_ONCE: _ClassVar[ClaimMode]
    CLAIM_MODE_WORK: _ClassVar[ClaimMode]
    CLAIM_MODE_SCHEDULE: _ClassVar[ClaimMode]

class ScheduleReportKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    SCHEDULE_REPORT_KIND_UNSPECIFIED: _ClassVar[ScheduleReportKind]
    SCHEDULE_REPORT_KIND_SKIPPED: _ClassVar[ScheduleReportKind]
    SCHEDULE_REPORT_KIND_INTERRUPTED: _ClassVar[ScheduleReportKind]
    SCHEDULE_REPORT_KIND_HELD_UP: _ClassVar[ScheduleReportKind]

class SessionEndReason(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    SESSION_END_REASON_UNSPECIFIED: _ClassVar[SessionEndReason]
    SESSION_END_REASON_EXPIRED: _ClassVar[SessionEndReason]
    SESSION_END_REASON_CLOSED: _ClassVar[SessionEndReason]

class RefusalCode(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    REFUSAL_CODE_UNSPECIFIED: _ClassVar[RefusalCode]
    REFUSAL_CODE_TIMEOUT: _ClassVar[RefusalCode]
    REFUSAL_CODE_CANCELLED: _ClassVar[RefusalCode]
    REFUSAL_CODE_NOT_HELD: _ClassVar[RefusalCode]
    REFUSAL_CODE_SESSION_EXPIRED: _ClassVar[RefusalCode]
    REFUSAL_CODE_SESSION_UNKNOWN: _ClassVar[RefusalCode]
    REFUSAL_CODE_SESSION_FOREIGN: _ClassVar[RefusalCode]
    REFUSAL_CODE_STALE_REQUEST: _ClassVar[RefusalCode]
    REFUSAL_CODE_LIMIT: _ClassVar[RefusalCode]
    REFUSAL_CODE_INVALID: _ClassVar[RefusalCode]
    REFUSAL_CODE_UNSUPPORTED: _ClassVar[RefusalCode]
    REFUSAL_CODE_NO_LEADER: _ClassVar[RefusalCode]
    REFUSAL_CODE_WRONG_CLUSTER: _ClassVar[RefusalCode]
    REFUSAL_CODE_INTERNAL: _ClassVar[RefusalCode]
    REFUSAL_CODE_STOPPING: _ClassVar[RefusalCode]
    REFUSAL_CODE_BUSY: _ClassVar[RefusalCode]
    REFUSAL_CODE_NOT_LEADER: _ClassVar[RefusalCode]
    REFUSAL_CODE_NOT_READY: _ClassVar[RefusalCode]
    REFUSAL_CODE_CONFLICT: _ClassVar[RefusalCode]
    REFUSAL_CODE_DEADLOCK: _ClassVar[RefusalCode]
    REFUSAL_CODE_UNAUTHENTICATED: _ClassVar[RefusalCode]
    REFUSAL_CODE_PERMISSION_DENIED: _ClassVar[RefusalCode]

class HiddenNames(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    HIDDEN_NAMES_UNSPECIFIED: _ClassVar[HiddenNames]
    HIDDEN_NAMES_SOME: _ClassVar[HiddenNames]
    HIDDEN_NAMES_ALL: _ClassVar[HiddenNames]

class ClaimRole(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    CLAIM_ROLE_UNSPECIFIED: _ClassVar[ClaimRole]
    CLAIM_ROLE_HOLDER: _ClassVar[ClaimRole]
    CLAIM_ROLE_WAITER: _ClassVar[ClaimRole]
    CLAIM_ROLE_MEMBER: _ClassVar[ClaimRole]

class ScheduleCondition(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    SCHEDULE_CONDITION_UNSPECIFIED: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_CLOCK_SET_BACK: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_PAUSED: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_HANGING: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_RUNNING: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_OVERDUE: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_FAILED: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_NO_HOST: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_DUE: _ClassVar[ScheduleCondition]
    SCHEDULE_CONDITION_OK: _ClassVar[ScheduleCondition]

class RunOutcome(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    RUN_OUTCOME_UNSPECIFIED: _ClassVar[RunOutcome]
    RUN_OUTCOME_SUCCEEDED: _ClassVar[RunOutcome]
    RUN_OUTCOME_FAILED: _ClassVar[RunOutcome]
    RUN_OUTCOME_INTERRUPTED: _ClassVar[RunOutcome]
    RUN_OUTCOME_SKIPPED: _ClassVar[RunOutcome]

class InterventionKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    INTERVENTION_KIND_UNSPECIFIED: _ClassVar[InterventionKind]
    INTERVENTION_KIND_STEAL: _ClassVar[InterventionKind]
    INTERVENTION_KIND_FORCE_RELEASE: _ClassVar[InterventionKind]
    INTERVENTION_KIND_SUSPEND: _ClassVar[InterventionKind]
    INTERVENTION_KIND_RESUME: _ClassVar[InterventionKind]
    INTERVENTION_KIND_SETTLE: _ClassVar[InterventionKind]

class ChangeKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    CHANGE_KIND_UNSPECIFIED: _ClassVar[ChangeKind]
    CHANGE_KIND_QUEUED: _ClassVar[ChangeKind]
    CHANGE_KIND_GRANTED: _ClassVar[ChangeKind]
    CHANGE_KIND_UPDATED: _ClassVar[ChangeKind]
    CHANGE_KIND_LEFT: _ClassVar[ChangeKind]

class LeaveReason(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    LEAVE_REASON_UNSPECIFIED: _ClassVar[LeaveReason]
    LEAVE_REASON_RELEASED: _ClassVar[LeaveReason]
    LEAVE_REASON_EXPIRED: _ClassVar[LeaveReason]
    LEAVE_REASON_CLOSED: _ClassVar[LeaveReason]
    LEAVE_REASON_CANCELLED: _ClassVar[LeaveReason]
    LEAVE_REASON_TIMEOUT: _ClassVar[LeaveReason]
    LEAVE_REASON_FORCED: _ClassVar[LeaveReason]
    LEAVE_REASON_UPGRADED: _ClassVar[LeaveReason]
    LEAVE_REASON_STORED_RESULT: _ClassVar[LeaveReason]

class NodeRole(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    NODE_ROLE_UNSPECIFIED: _ClassVar[NodeRole]
    NODE_ROLE_FOLLOWER: _ClassVar[NodeRole]
    NODE_ROLE_CANDIDATE: _ClassVar[NodeRole]
    NODE_ROLE_LEADER: _ClassVar[NodeRole]
    NODE_ROLE_LEARNER: _ClassVar[NodeRole]

class ResourceKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    RESOURCE_KIND_UNSPECIFIED: _ClassVar[ResourceKind]
    RESOURCE_KIND_DISK: _ClassVar[ResourceKind]
    RESOURCE_KIND_MEMORY: _ClassVar[ResourceKind]
NOTICE_KIND_UNSPECIFIED: NoticeKind
NOTICE_KIND_LOST: NoticeKind
NOTICE_KIND_RELEASE_REQUESTED: NoticeKind
CLAIM_MODE_UNSPECIFIED: ClaimMode
CLAIM_MODE_EXCLUSIVE: ClaimMode
CLAIM_MODE_SHARED: ClaimMode
CLAIM_MODE_PERMITS: ClaimMode
CLAIM_MODE_MEMBER: ClaimMode
CLAIM_MODE_ONCE: ClaimMode
CLAIM_MODE_WORK: ClaimMode
CLAIM_MODE_SCHEDULE: ClaimMode
SCHEDULE_REPORT_KIND_UNSPECIFIED: ScheduleReportKind
SCHEDULE_REPORT_KIND_SKIPPED: ScheduleReportKind
SCHEDULE_REPORT_KIND_INTERRUPTED: ScheduleReportKind
SCHEDULE_REPORT_KIND_HELD_UP: ScheduleReportKind
SESSION_END_REASON_UNSPECIFIED: SessionEndReason
SESSION_END_REASON_EXPIRED: SessionEndReason
SESSION_END_REASON_CLOSED: SessionEndReason
REFUSAL_CODE_UNSPECIFIED: RefusalCode
REFUSAL_CODE_TIMEOUT: RefusalCode
REFUSAL_CODE_CANCELLED: RefusalCode
REFUSAL_CODE_NOT_HELD: RefusalCode
REFUSAL_CODE_SESSION_EXPIRED: RefusalCode
REFUSAL_CODE_SESSION_UNKNOWN: RefusalCode
REFUSAL_CODE_SESSION_FOREIGN: RefusalCode
REFUSAL_CODE_STALE_REQUEST: RefusalCode
REFUSAL_CODE_LIMIT: RefusalCode
REFUSAL_CODE_INVALID: RefusalCode
REFUSAL_CODE_UNSUPPORTED: RefusalCode
REFUSAL_CODE_NO_LEADER: RefusalCode
REFUSAL_CODE_WRONG_CLUSTER: RefusalCode
REFUSAL_CODE_INTERNAL: RefusalCode
REFUSAL_CODE_STOPPING: RefusalCode
REFUSAL_CODE_BUSY: RefusalCode
REFUSAL_CODE_NOT_LEADER: RefusalCode
REFUSAL_CODE_NOT_READY: RefusalCode
REFUSAL_CODE_CONFLICT: RefusalCode
REFUSAL_CODE_DEADLOCK: RefusalCode
REFUSAL_CODE_UNAUTHENTICATED: RefusalCode
REFUSAL_CODE_PERMISSION_DENIED: RefusalCode
HIDDEN_NAMES_UNSPECIFIED: HiddenNames
HIDDEN_NAMES_SOME: HiddenNames
HIDDEN_NAMES_ALL: HiddenNames
CLAIM_ROLE_UNSPECIFIED: ClaimRole
CLAIM_ROLE_HOLDER: ClaimRole
CLAIM_ROLE_WAITER: ClaimRole
CLAIM_ROLE_MEMBER: ClaimRole
SCHEDULE_CONDITION_UNSPECIFIED: ScheduleCondition
SCHEDULE_CONDITION_CLOCK_SET_BACK: ScheduleCondition
SCHEDULE_CONDITION_PAUSED: ScheduleCondition
SCHEDULE_CONDITION_HANGING: ScheduleCondition
SCHEDULE_CONDITION_RUNNING: ScheduleCondition
SCHEDULE_CONDITION_OVERDUE: ScheduleCondition
SCHEDULE_CONDITION_FAILED: ScheduleCondition
SCHEDULE_CONDITION_NO_HOST: ScheduleCondition
SCHEDULE_CONDITION_DUE: ScheduleCondition
SCHEDULE_CONDITION_OK: ScheduleCondition
RUN_OUTCOME_UNSPECIFIED: RunOutcome
RUN_OUTCOME_SUCCEEDED: RunOutcome
RUN_OUTCOME_FAILED: RunOutcome
RUN_OUTCOME_INTERRUPTED: RunOutcome
RUN_OUTCOME_SKIPPED: RunOutcome
INTERVENTION_KIND_UNSPECIFIED: InterventionKind
INTERVENTION_KIND_STEAL: InterventionKind
INTERVENTION_KIND_FORCE_RELEASE: InterventionKind
INTERVENTION_KIND_SUSPEND: InterventionKind
INTERVENTION_KIND_RESUME: InterventionKind
INTERVENTION_KIND_SETTLE: InterventionKind
CHANGE_KIND_UNSPECIFIED: ChangeKind
CHANGE_KIND_QUEUED: ChangeKind
CHANGE_KIND_GRANTED: ChangeKind
CHANGE_KIND_UPDATED: ChangeKind
CHANGE_KIND_LEFT: ChangeKind
LEAVE_REASON_UNSPECIFIED: LeaveReason
LEAVE_REASON_RELEASED: LeaveReason
LEAVE_REASON_EXPIRED: LeaveReason
LEAVE_REASON_CLOSED: LeaveReason
LEAVE_REASON_CANCELLED: LeaveReason
LEAVE_REASON_TIMEOUT: LeaveReason
LEAVE_REASON_FORCED: LeaveReason
LEAVE_REASON_UPGRADED: LeaveReason
LEAVE_REASON_STORED_RESULT: LeaveReason
NODE_ROLE_UNSPECIFIED: NodeRole
NODE_ROLE_FOLLOWER: NodeRole
NODE_ROLE_CANDIDATE: NodeRole
NODE_ROLE_LEADER: NodeRole
NODE_ROLE_LEARNER: NodeRole
RESOURCE_KIND_UNSPECIFIED: ResourceKind
RESOURCE_KIND_DISK: ResourceKind
RESOURCE_KIND_MEMORY: ResourceKind

class SessionCredentials(_message.Message):
    __slots__ = ("id", "key")
    ID_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    id: int
    key: int
    def __init__(self, id: _Optional[int] = ..., key: _Optional[int] = ...) -> None: ...

class KeepAliveRequest(_message.Message):
    __slots__ = ("session",)
    SESSION_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ...) -> None: ...

class KeepAliveResponse(_message.Message):
    __slots__ = ("ttl_ms", "notices")
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    NOTICES_FIELD_NUMBER: _ClassVar[int]
    ttl_ms: int
    notices: _containers.RepeatedCompositeFieldContainer[ClaimNotice]
    def __init__(self, ttl_ms: _Optional[int] = ..., notices: _Optional[_Iterable[_Union[ClaimNotice, _Mapping]]] = ...) -> None: ...

class CloseSessionRequest(_message.Message):
    __slots__ = ("session",)
    SESSION_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ...) -> None: ...

class CloseSessionResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ClaimNotice(_message.Message):
    __slots__ = ("kind", "token", "note")
    KIND_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    kind: NoticeKind
    token: int
    note: str
    def __init__(self, kind: _Optional[_Union[NoticeKind, str]] = ..., token: _Optional[int] = ..., note: _Optional[str] = ...) -> None: ...

class AcquireRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "names", "mode", "wait_ms", "if_available", "label", "data", "owner", "reentrant", "priority", "steal", "upgrade_token", "lock_delay_ms", "min_hold_ms", "permits", "capacity", "fingerprint", "trace_parent", "run", "ttl_ms", "description", "repeatable", "schedule")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAMES_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    WAIT_MS_FIELD_NUMBER: _ClassVar[int]
    IF_AVAILABLE_FIELD_NUMBER: _ClassVar[int]
    LABEL_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    REENTRANT_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    STEAL_FIELD_NUMBER: _ClassVar[int]
    UPGRADE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    LOCK_DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    MIN_HOLD_MS_FIELD_NUMBER: _ClassVar[int]
    PERMITS_FIELD_NUMBER: _ClassVar[int]
    CAPACITY_FIELD_NUMBER: _ClassVar[int]
    FINGERPRINT_FIELD_NUMBER: _ClassVar[int]
    TRACE_PARENT_FIELD_NUMBER: _ClassVar[int]
    RUN_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    DESCRIPTION_FIELD_NUMBER: _ClassVar[int]
    REPEATABLE_FIELD_NUMBER: _ClassVar[int]
    SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    names: _containers.RepeatedScalarFieldContainer[str]
    mode: ClaimMode
    wait_ms: int
    if_available: bool
    label: str
    data: str
    owner: str
    reentrant: bool
    priority: int
    steal: bool
    upgrade_token: int
    lock_delay_ms: int
    min_hold_ms: int
    permits: int
    capacity: int
    fingerprint: str
    trace_parent: str
    run: int
    ttl_ms: int
    description: str
    repeatable: bool
    schedule: ScheduleOffer
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., names: _Optional[_Iterable[str]] = ..., mode: _Optional[_Union[ClaimMode, str]] = ..., wait_ms: _Optional[int] = ..., if_available: _Optional[bool] = ..., label: _Optional[str] = ..., data: _Optional[str] = ..., owner: _Optional[str] = ..., reentrant: _Optional[bool] = ..., priority: _Optional[int] = ..., steal: _Optional[bool] = ..., upgrade_token: _Optional[int] = ..., lock_delay_ms: _Optional[int] = ..., min_hold_ms: _Optional[int] = ..., permits: _Optional[int] = ..., capacity: _Optional[int] = ..., fingerprint: _Optional[str] = ..., trace_parent: _Optional[str] = ..., run: _Optional[int] = ..., ttl_ms: _Optional[int] = ..., description: _Optional[str] = ..., repeatable: _Optional[bool] = ..., schedule: _Optional[_Union[ScheduleOffer, _Mapping]] = ...) -> None: ...

class ScheduleOffer(_message.Message):
    __slots__ = ("cron", "time_zone", "every_ms", "at_least_ms", "queue_when_late")
    CRON_FIELD_NUMBER: _ClassVar[int]
    TIME_ZONE_FIELD_NUMBER: _ClassVar[int]
    EVERY_MS_FIELD_NUMBER: _ClassVar[int]
    AT_LEAST_MS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_WHEN_LATE_FIELD_NUMBER: _ClassVar[int]
    cron: str
    time_zone: str
    every_ms: int
    at_least_ms: int
    queue_when_late: bool
    def __init__(self, cron: _Optional[str] = ..., time_zone: _Optional[str] = ..., every_ms: _Optional[int] = ..., at_least_ms: _Optional[int] = ..., queue_when_late: _Optional[bool] = ...) -> None: ...

class AcquireResponse(_message.Message):
    __slots__ = ("token", "permit_numbers", "stored_result", "ask_again", "due_ms", "report")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    PERMIT_NUMBERS_FIELD_NUMBER: _ClassVar[int]
    STORED_RESULT_FIELD_NUMBER: _ClassVar[int]
    ASK_AGAIN_FIELD_NUMBER: _ClassVar[int]
    DUE_MS_FIELD_NUMBER: _ClassVar[int]
    REPORT_FIELD_NUMBER: _ClassVar[int]
    token: int
    permit_numbers: _containers.RepeatedScalarFieldContainer[int]
    stored_result: StoredResult
    ask_again: bool
    due_ms: int
    report: ScheduleReport
    def __init__(self, token: _Optional[int] = ..., permit_numbers: _Optional[_Iterable[int]] = ..., stored_result: _Optional[_Union[StoredResult, _Mapping]] = ..., ask_again: _Optional[bool] = ..., due_ms: _Optional[int] = ..., report: _Optional[_Union[ScheduleReport, _Mapping]] = ...) -> None: ...

class ScheduleReport(_message.Message):
    __slots__ = ("kind", "due_ms", "message")
    KIND_FIELD_NUMBER: _ClassVar[int]
    DUE_MS_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    kind: ScheduleReportKind
    due_ms: int
    message: str
    def __init__(self, kind: _Optional[_Union[ScheduleReportKind, str]] = ..., due_ms: _Optional[int] = ..., message: _Optional[str] = ...) -> None: ...

class AcquireAnyRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "names", "count", "label", "owner", "lock_delay_ms", "min_hold_ms", "trace_parent")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAMES_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    LABEL_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    LOCK_DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    MIN_HOLD_MS_FIELD_NUMBER: _ClassVar[int]
    TRACE_PARENT_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    names: _containers.RepeatedScalarFieldContainer[str]
    count: int
    label: str
    owner: str
    lock_delay_ms: int
    min_hold_ms: int
    trace_parent: str
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., names: _Optional[_Iterable[str]] = ..., count: _Optional[int] = ..., label: _Optional[str] = ..., owner: _Optional[str] = ..., lock_delay_ms: _Optional[int] = ..., min_hold_ms: _Optional[int] = ..., trace_parent: _Optional[str] = ...) -> None: ...

class AcquireAnyResponse(_message.Message):
    __slots__ = ("grants",)
    GRANTS_FIELD_NUMBER: _ClassVar[int]
    grants: _containers.RepeatedCompositeFieldContainer[NameGrant]
    def __init__(self, grants: _Optional[_Iterable[_Union[NameGrant, _Mapping]]] = ...) -> None: ...

class NameGrant(_message.Message):
    __slots__ = ("index", "token")
    INDEX_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    index: int
    token: int
    def __init__(self, index: _Optional[int] = ..., token: _Optional[int] = ...) -> None: ...

class StoredResult(_message.Message):
    __slots__ = ("token", "data")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    token: int
    data: str
    def __init__(self, token: _Optional[int] = ..., data: _Optional[str] = ...) -> None: ...

class ReleaseRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "token", "successor", "cooldown_ms", "result", "result_ttl_ms")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    SUCCESSOR_FIELD_NUMBER: _ClassVar[int]
    COOLDOWN_MS_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    RESULT_TTL_MS_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    token: int
    successor: int
    cooldown_ms: int
    result: str
    result_ttl_ms: int
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., token: _Optional[int] = ..., successor: _Optional[int] = ..., cooldown_ms: _Optional[int] = ..., result: _Optional[str] = ..., result_ttl_ms: _Optional[int] = ...) -> None: ...

class ReleaseResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class CancelRequest(_message.Message):
    __slots__ = ("session", "slot", "seq")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ...) -> None: ...

class CancelResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class UpdateRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "token", "data")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    token: int
    data: str
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., token: _Optional[int] = ..., data: _Optional[str] = ...) -> None: ...

class UpdateResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class DowngradeRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "token")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    token: int
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., token: _Optional[int] = ...) -> None: ...

class DowngradeResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class FinishRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "key", "run", "result", "not_done", "ttl_ms", "after_session", "repeatable", "fingerprint", "failed", "exit_code")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    RUN_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    NOT_DONE_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    AFTER_SESSION_FIELD_NUMBER: _ClassVar[int]
    REPEATABLE_FIELD_NUMBER: _ClassVar[int]
    FINGERPRINT_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    EXIT_CODE_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    key: str
    run: int
    result: str
    not_done: bool
    ttl_ms: int
    after_session: int
    repeatable: bool
    fingerprint: str
    failed: bool
    exit_code: int
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., key: _Optional[str] = ..., run: _Optional[int] = ..., result: _Optional[str] = ..., not_done: _Optional[bool] = ..., ttl_ms: _Optional[int] = ..., after_session: _Optional[int] = ..., repeatable: _Optional[bool] = ..., fingerprint: _Optional[str] = ..., failed: _Optional[bool] = ..., exit_code: _Optional[int] = ...) -> None: ...

class FinishResponse(_message.Message):
    __slots__ = ("recorded",)
    RECORDED_FIELD_NUMBER: _ClassVar[int]
    recorded: bool
    def __init__(self, recorded: _Optional[bool] = ...) -> None: ...

class ForceReleaseRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "name", "token", "note")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    name: str
    token: int
    note: str
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., name: _Optional[str] = ..., token: _Optional[int] = ..., note: _Optional[str] = ...) -> None: ...

class ForceReleaseResponse(_message.Message):
    __slots__ = ("count",)
    COUNT_FIELD_NUMBER: _ClassVar[int]
    count: int
    def __init__(self, count: _Optional[int] = ...) -> None: ...

class RequestReleaseRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "name", "token", "note")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    name: str
    token: int
    note: str
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., name: _Optional[str] = ..., token: _Optional[int] = ..., note: _Optional[str] = ...) -> None: ...

class RequestReleaseResponse(_message.Message):
    __slots__ = ("count",)
    COUNT_FIELD_NUMBER: _ClassVar[int]
    count: int
    def __init__(self, count: _Optional[int] = ...) -> None: ...

class SuspendRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "name", "for_ms", "note")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    FOR_MS_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    name: str
    for_ms: int
    note: str
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., name: _Optional[str] = ..., for_ms: _Optional[int] = ..., note: _Optional[str] = ...) -> None: ...

class SuspendResponse(_message.Message):
    __slots__ = ("count",)
    COUNT_FIELD_NUMBER: _ClassVar[int]
    count: int
    def __init__(self, count: _Optional[int] = ...) -> None: ...

class ResumeRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "name", "note")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    name: str
    note: str
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., name: _Optional[str] = ..., note: _Optional[str] = ...) -> None: ...

class ResumeResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ResizeRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "name", "capacity", "unset")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    CAPACITY_FIELD_NUMBER: _ClassVar[int]
    UNSET_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    name: str
    capacity: int
    unset: bool
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., name: _Optional[str] = ..., capacity: _Optional[int] = ..., unset: _Optional[bool] = ...) -> None: ...

class ResizeResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class SettleRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "key", "result", "not_done", "note", "token", "ttl_ms")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    NOT_DONE_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    key: str
    result: str
    not_done: bool
    note: str
    token: int
    ttl_ms: int
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., key: _Optional[str] = ..., result: _Optional[str] = ..., not_done: _Optional[bool] = ..., note: _Optional[str] = ..., token: _Optional[int] = ..., ttl_ms: _Optional[int] = ...) -> None: ...

class SettleResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class RunScheduleRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "name", "earlier")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    EARLIER_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    name: str
    earlier: EarlierRun
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., name: _Optional[str] = ..., earlier: _Optional[_Union[EarlierRun, _Mapping]] = ...) -> None: ...

class EarlierRun(_message.Message):
    __slots__ = ("name", "due_ms")
    NAME_FIELD_NUMBER: _ClassVar[int]
    DUE_MS_FIELD_NUMBER: _ClassVar[int]
    name: str
    due_ms: int
    def __init__(self, name: _Optional[str] = ..., due_ms: _Optional[int] = ...) -> None: ...

class RunScheduleResponse(_message.Message):
    __slots__ = ("due_ms",)
    DUE_MS_FIELD_NUMBER: _ClassVar[int]
    due_ms: int
    def __init__(self, due_ms: _Optional[int] = ...) -> None: ...

class ForgetScheduleRequest(_message.Message):
    __slots__ = ("session", "slot", "seq", "name")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    slot: int
    seq: int
    name: str
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., slot: _Optional[int] = ..., seq: _Optional[int] = ..., name: _Optional[str] = ...) -> None: ...

class ForgetScheduleResponse(_message.Message):
    __slots__ = ("host_count",)
    HOST_COUNT_FIELD_NUMBER: _ClassVar[int]
    host_count: int
    def __init__(self, host_count: _Optional[int] = ...) -> None: ...

class AttachRequest(_message.Message):
    __slots__ = ("hello", "requests")
    HELLO_FIELD_NUMBER: _ClassVar[int]
    REQUESTS_FIELD_NUMBER: _ClassVar[int]
    hello: ClientHello
    requests: _containers.RepeatedCompositeFieldContainer[NumberedRequest]
    def __init__(self, hello: _Optional[_Union[ClientHello, _Mapping]] = ..., requests: _Optional[_Iterable[_Union[NumberedRequest, _Mapping]]] = ...) -> None: ...

class ClientHello(_message.Message):
    __slots__ = ("session", "ttl_ms", "label", "cluster_id", "founding_id")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    LABEL_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    FOUNDING_ID_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    ttl_ms: int
    label: str
    cluster_id: str
    founding_id: int
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., ttl_ms: _Optional[int] = ..., label: _Optional[str] = ..., cluster_id: _Optional[str] = ..., founding_id: _Optional[int] = ...) -> None: ...

class NumberedRequest(_message.Message):
    __slots__ = ("slot", "seq", "acquire", "release", "cancel", "keep_alive", "close_session", "update", "downgrade", "force_release", "request_release", "suspend", "resume", "acquire_any", "resize", "finish", "settle", "run_schedule", "forget_schedule")
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    ACQUIRE_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    KEEP_ALIVE_FIELD_NUMBER: _ClassVar[int]
    CLOSE_SESSION_FIELD_NUMBER: _ClassVar[int]
    UPDATE_FIELD_NUMBER: _ClassVar[int]
    DOWNGRADE_FIELD_NUMBER: _ClassVar[int]
    FORCE_RELEASE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_RELEASE_FIELD_NUMBER: _ClassVar[int]
    SUSPEND_FIELD_NUMBER: _ClassVar[int]
    RESUME_FIELD_NUMBER: _ClassVar[int]
    ACQUIRE_ANY_FIELD_NUMBER: _ClassVar[int]
    RESIZE_FIELD_NUMBER: _ClassVar[int]
    FINISH_FIELD_NUMBER: _ClassVar[int]
    SETTLE_FIELD_NUMBER: _ClassVar[int]
    RUN_SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    FORGET_SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    slot: int
    seq: int
    acquire: AcquireRequest
    release: ReleaseRequest
    cancel: CancelRequest
    keep_alive: KeepAliveRequest
    close_session: CloseSessionRequest
    update: UpdateRequest
    downgrade: DowngradeRequest
    force_release: ForceReleaseRequest
    request_release: RequestReleaseRequest
    suspend: SuspendRequest
    resume: ResumeRequest
    acquire_any: AcquireAnyRequest
    resize: ResizeRequest
    finish: FinishRequest
    settle: SettleRequest
    run_schedule: RunScheduleRequest
    forget_schedule: ForgetScheduleRequest
    def __init__(self, slot: _Optional[int] = ..., seq: _Optional[int] = ..., acquire: _Optional[_Union[AcquireRequest, _Mapping]] = ..., release: _Optional[_Union[ReleaseRequest, _Mapping]] = ..., cancel: _Optional[_Union[CancelRequest, _Mapping]] = ..., keep_alive: _Optional[_Union[KeepAliveRequest, _Mapping]] = ..., close_session: _Optional[_Union[CloseSessionRequest, _Mapping]] = ..., update: _Optional[_Union[UpdateRequest, _Mapping]] = ..., downgrade: _Optional[_Union[DowngradeRequest, _Mapping]] = ..., force_release: _Optional[_Union[ForceReleaseRequest, _Mapping]] = ..., request_release: _Optional[_Union[RequestReleaseRequest, _Mapping]] = ..., suspend: _Optional[_Union[SuspendRequest, _Mapping]] = ..., resume: _Optional[_Union[ResumeRequest, _Mapping]] = ..., acquire_any: _Optional[_Union[AcquireAnyRequest, _Mapping]] = ..., resize: _Optional[_Union[ResizeRequest, _Mapping]] = ..., finish: _Optional[_Union[FinishRequest, _Mapping]] = ..., settle: _Optional[_Union[SettleRequest, _Mapping]] = ..., run_schedule: _Optional[_Union[RunScheduleRequest, _Mapping]] = ..., forget_schedule: _Optional[_Union[ForgetScheduleRequest, _Mapping]] = ...) -> None: ...

class AttachResponse(_message.Message):
    __slots__ = ("welcome", "replies", "topology", "session_ended", "notices")
    WELCOME_FIELD_NUMBER: _ClassVar[int]
    REPLIES_FIELD_NUMBER: _ClassVar[int]
    TOPOLOGY_FIELD_NUMBER: _ClassVar[int]
    SESSION_ENDED_FIELD_NUMBER: _ClassVar[int]
    NOTICES_FIELD_NUMBER: _ClassVar[int]
    welcome: Welcome
    replies: _containers.RepeatedCompositeFieldContainer[NumberedReply]
    topology: Topology
    session_ended: SessionEnded
    notices: _containers.RepeatedCompositeFieldContainer[ClaimNotice]
    def __init__(self, welcome: _Optional[_Union[Welcome, _Mapping]] = ..., replies: _Optional[_Iterable[_Union[NumberedReply, _Mapping]]] = ..., topology: _Optional[_Union[Topology, _Mapping]] = ..., session_ended: _Optional[_Union[SessionEnded, _Mapping]] = ..., notices: _Optional[_Iterable[_Union[ClaimNotice, _Mapping]]] = ...) -> None: ...

class Welcome(_message.Message):
    __slots__ = ("session", "ttl_ms", "cluster_id", "node_id", "topology")
    SESSION_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    TOPOLOGY_FIELD_NUMBER: _ClassVar[int]
    session: SessionCredentials
    ttl_ms: int
    cluster_id: str
    node_id: int
    topology: Topology
    def __init__(self, session: _Optional[_Union[SessionCredentials, _Mapping]] = ..., ttl_ms: _Optional[int] = ..., cluster_id: _Optional[str] = ..., node_id: _Optional[int] = ..., topology: _Optional[_Union[Topology, _Mapping]] = ...) -> None: ...

class NumberedReply(_message.Message):
    __slots__ = ("slot", "seq", "refusal", "acquire", "release", "cancel", "keep_alive", "close_session", "update", "downgrade", "force_release", "request_release", "suspend", "resume", "acquire_any", "resize", "finish", "settle", "run_schedule", "forget_schedule")
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    REFUSAL_FIELD_NUMBER: _ClassVar[int]
    ACQUIRE_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    KEEP_ALIVE_FIELD_NUMBER: _ClassVar[int]
    CLOSE_SESSION_FIELD_NUMBER: _ClassVar[int]
    UPDATE_FIELD_NUMBER: _ClassVar[int]
    DOWNGRADE_FIELD_NUMBER: _ClassVar[int]
    FORCE_RELEASE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_RELEASE_FIELD_NUMBER: _ClassVar[int]
    SUSPEND_FIELD_NUMBER: _ClassVar[int]
    RESUME_FIELD_NUMBER: _ClassVar[int]
    ACQUIRE_ANY_FIELD_NUMBER: _ClassVar[int]
    RESIZE_FIELD_NUMBER: _ClassVar[int]
    FINISH_FIELD_NUMBER: _ClassVar[int]
    SETTLE_FIELD_NUMBER: _ClassVar[int]
    RUN_SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    FORGET_SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    slot: int
    seq: int
    refusal: Refusal
    acquire: AcquireResponse
    release: ReleaseResponse
    cancel: CancelResponse
    keep_alive: KeepAliveResponse
    close_session: CloseSessionResponse
    update: UpdateResponse
    downgrade: DowngradeResponse
    force_release: ForceReleaseResponse
    request_release: RequestReleaseResponse
    suspend: SuspendResponse
    resume: ResumeResponse
    acquire_any: AcquireAnyResponse
    resize: ResizeResponse
    finish: FinishResponse
    settle: SettleResponse
    run_schedule: RunScheduleResponse
    forget_schedule: ForgetScheduleResponse
    def __init__(self, slot: _Optional[int] = ..., seq: _Optional[int] = ..., refusal: _Optional[_Union[Refusal, _Mapping]] = ..., acquire: _Optional[_Union[AcquireResponse, _Mapping]] = ..., release: _Optional[_Union[ReleaseResponse, _Mapping]] = ..., cancel: _Optional[_Union[CancelResponse, _Mapping]] = ..., keep_alive: _Optional[_Union[KeepAliveResponse, _Mapping]] = ..., close_session: _Optional[_Union[CloseSessionResponse, _Mapping]] = ..., update: _Optional[_Union[UpdateResponse, _Mapping]] = ..., downgrade: _Optional[_Union[DowngradeResponse, _Mapping]] = ..., force_release: _Optional[_Union[ForceReleaseResponse, _Mapping]] = ..., request_release: _Optional[_Union[RequestReleaseResponse, _Mapping]] = ..., suspend: _Optional[_Union[SuspendResponse, _Mapping]] = ..., resume: _Optional[_Union[ResumeResponse, _Mapping]] = ..., acquire_any: _Optional[_Union[AcquireAnyResponse, _Mapping]] = ..., resize: _Optional[_Union[ResizeResponse, _Mapping]] = ..., finish: _Optional[_Union[FinishResponse, _Mapping]] = ..., settle: _Optional[_Union[SettleResponse, _Mapping]] = ..., run_schedule: _Optional[_Union[RunScheduleResponse, _Mapping]] = ..., forget_schedule: _Optional[_Union[ForgetScheduleResponse, _Mapping]] = ...) -> None: ...

class SessionEnded(_message.Message):
    __slots__ = ("reason",)
    REASON_FIELD_NUMBER: _ClassVar[int]
    reason: SessionEndReason
    def __init__(self, reason: _Optional[_Union[SessionEndReason, str]] = ...) -> None: ...

class Refusal(_message.Message):
    __slots__ = ("code", "message", "leader_address", "limit", "retry_after_ms", "on_every_node")
    CODE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    LEADER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    RETRY_AFTER_MS_FIELD_NUMBER: _ClassVar[int]
    ON_EVERY_NODE_FIELD_NUMBER: _ClassVar[int]
    code: RefusalCode
    message: str
    leader_address: str
    limit: int
    retry_after_ms: int
    on_every_node: bool
    def __init__(self, code: _Optional[_Union[RefusalCode, str]] = ..., message: _Optional[str] = ..., leader_address: _Optional[str] = ..., limit: _Optional[int] = ..., retry_after_ms: _Optional[int] = ..., on_every_node: _Optional[bool] = ...) -> None: ...

class GetNameRequest(_message.Message):
    __slots__ = ("name", "session_id")
    NAME_FIELD_NUMBER: _ClassVar[int]
    SESSION_ID_FIELD_NUMBER: _ClassVar[int]
    name: str
    session_id: int
    def __init__(self, name: _Optional[str] = ..., session_id: _Optional[int] = ...) -> None: ...

class GetNameResponse(_message.Message):
    __slots__ = ("name", "schedule")
    NAME_FIELD_NUMBER: _ClassVar[int]
    SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    name: NameState
    schedule: ScheduleState
    def __init__(self, name: _Optional[_Union[NameState, _Mapping]] = ..., schedule: _Optional[_Union[ScheduleState, _Mapping]] = ...) -> None: ...

class ListNamesRequest(_message.Message):
    __slots__ = ("prefix", "after", "page_size")
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    prefix: str
    after: str
    page_size: int
    def __init__(self, prefix: _Optional[str] = ..., after: _Optional[str] = ..., page_size: _Optional[int] = ...) -> None: ...

class ListNamesResponse(_message.Message):
    __slots__ = ("names", "has_more", "hidden")
    NAMES_FIELD_NUMBER: _ClassVar[int]
    HAS_MORE_FIELD_NUMBER: _ClassVar[int]
    HIDDEN_FIELD_NUMBER: _ClassVar[int]
    names: _containers.RepeatedCompositeFieldContainer[NameState]
    has_more: bool
    hidden: HiddenNames
    def __init__(self, names: _Optional[_Iterable[_Union[NameState, _Mapping]]] = ..., has_more: _Optional[bool] = ..., hidden: _Optional[_Union[HiddenNames, str]] = ...) -> None: ...

class ListClaimsRequest(_message.Message):
    __slots__ = ("name", "role", "after", "page_size")
    NAME_FIELD_NUMBER: _ClassVar[int]
    ROLE_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    name: str
    role: ClaimRole
    after: int
    page_size: int
    def __init__(self, name: _Optional[str] = ..., role: _Optional[_Union[ClaimRole, str]] = ..., after: _Optional[int] = ..., page_size: _Optional[int] = ...) -> None: ...

class ListClaimsResponse(_message.Message):
    __slots__ = ("claims", "has_more")
    CLAIMS_FIELD_NUMBER: _ClassVar[int]
    HAS_MORE_FIELD_NUMBER: _ClassVar[int]
    claims: _containers.RepeatedCompositeFieldContainer[ClaimState]
    has_more: bool
    def __init__(self, claims: _Optional[_Iterable[_Union[ClaimState, _Mapping]]] = ..., has_more: _Optional[bool] = ...) -> None: ...

class ScheduleState(_message.Message):
    __slots__ = ("name", "times", "at_least_ms", "queue_when_late", "runs", "running", "pending_ms", "next_ms", "last_success_ms", "hosts", "host_count", "paused", "failed", "overdue", "obstacle", "now_ms", "condition", "paused_by", "pause_note")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TIMES_FIELD_NUMBER: _ClassVar[int]
    AT_LEAST_MS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_WHEN_LATE_FIELD_NUMBER: _ClassVar[int]
    RUNS_FIELD_NUMBER: _ClassVar[int]
    RUNNING_FIELD_NUMBER: _ClassVar[int]
    PENDING_MS_FIELD_NUMBER: _ClassVar[int]
    NEXT_MS_FIELD_NUMBER: _ClassVar[int]
    LAST_SUCCESS_MS_FIELD_NUMBER: _ClassVar[int]
    HOSTS_FIELD_NUMBER: _ClassVar[int]
    HOST_COUNT_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    OVERDUE_FIELD_NUMBER: _ClassVar[int]
    OBSTACLE_FIELD_NUMBER: _ClassVar[int]
    NOW_MS_FIELD_NUMBER: _ClassVar[int]
    CONDITION_FIELD_NUMBER: _ClassVar[int]
    PAUSED_BY_FIELD_NUMBER: _ClassVar[int]
    PAUSE_NOTE_FIELD_NUMBER: _ClassVar[int]
    name: str
    times: _containers.RepeatedCompositeFieldContainer[ScheduleTime]
    at_least_ms: int
    queue_when_late: bool
    runs: _containers.RepeatedCompositeFieldContainer[ScheduleRun]
    running: ScheduleRun
    pending_ms: int
    next_ms: int
    last_success_ms: int
    hosts: _containers.RepeatedScalarFieldContainer[str]
    host_count: int
    paused: bool
    failed: bool
    overdue: bool
    obstacle: str
    now_ms: int
    condition: ScheduleCondition
    paused_by: str
    pause_note: str
    def __init__(self, name: _Optional[str] = ..., times: _Optional[_Iterable[_Union[ScheduleTime, _Mapping]]] = ..., at_least_ms: _Optional[int] = ..., queue_when_late: _Optional[bool] = ..., runs: _Optional[_Iterable[_Union[ScheduleRun, _Mapping]]] = ..., running: _Optional[_Union[ScheduleRun, _Mapping]] = ..., pending_ms: _Optional[int] = ..., next_ms: _Optional[int] = ..., last_success_ms: _Optional[int] = ..., hosts: _Optional[_Iterable[str]] = ..., host_count: _Optional[int] = ..., paused: _Optional[bool] = ..., failed: _Optional[bool] = ..., overdue: _Optional[bool] = ..., obstacle: _Optional[str] = ..., now_ms: _Optional[int] = ..., condition: _Optional[_Union[ScheduleCondition, str]] = ..., paused_by: _Optional[str] = ..., pause_note: _Optional[str] = ...) -> None: ...

class ScheduleTime(_message.Message):
    __slots__ = ("cron", "time_zone", "every_ms", "has_host", "problem")
    CRON_FIELD_NUMBER: _ClassVar[int]
    TIME_ZONE_FIELD_NUMBER: _ClassVar[int]
    EVERY_MS_FIELD_NUMBER: _ClassVar[int]
    HAS_HOST_FIELD_NUMBER: _ClassVar[int]
    PROBLEM_FIELD_NUMBER: _ClassVar[int]
    cron: str
    time_zone: str
    every_ms: int
    has_host: bool
    problem: str
    def __init__(self, cron: _Optional[str] = ..., time_zone: _Optional[str] = ..., every_ms: _Optional[int] = ..., has_host: _Optional[bool] = ..., problem: _Optional[str] = ...) -> None: ...

class ScheduleRun(_message.Message):
    __slots__ = ("outcome", "due_ms", "first_due_ms", "token", "host", "user", "start_ms", "end_ms", "message", "exit_code", "manual")
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    DUE_MS_FIELD_NUMBER: _ClassVar[int]
    FIRST_DUE_MS_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    HOST_FIELD_NUMBER: _ClassVar[int]
    USER_FIELD_NUMBER: _ClassVar[int]
    START_MS_FIELD_NUMBER: _ClassVar[int]
    END_MS_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    EXIT_CODE_FIELD_NUMBER: _ClassVar[int]
    MANUAL_FIELD_NUMBER: _ClassVar[int]
    outcome: RunOutcome
    due_ms: int
    first_due_ms: int
    token: int
    host: str
    user: str
    start_ms: int
    end_ms: int
    message: str
    exit_code: int
    manual: bool
    def __init__(self, outcome: _Optional[_Union[RunOutcome, str]] = ..., due_ms: _Optional[int] = ..., first_due_ms: _Optional[int] = ..., token: _Optional[int] = ..., host: _Optional[str] = ..., user: _Optional[str] = ..., start_ms: _Optional[int] = ..., end_ms: _Optional[int] = ..., message: _Optional[str] = ..., exit_code: _Optional[int] = ..., manual: _Optional[bool] = ...) -> None: ...

class ResultUsage(_message.Message):
    __slots__ = ("count", "used_bytes", "quota_bytes")
    COUNT_FIELD_NUMBER: _ClassVar[int]
    USED_BYTES_FIELD_NUMBER: _ClassVar[int]
    QUOTA_BYTES_FIELD_NUMBER: _ClassVar[int]
    count: int
    used_bytes: int
    quota_bytes: int
    def __init__(self, count: _Optional[int] = ..., used_bytes: _Optional[int] = ..., quota_bytes: _Optional[int] = ...) -> None: ...

class NameState(_message.Message):
    __slots__ = ("name", "holders", "holder_count", "waiters", "waiter_count", "members", "member_count", "cooldown_left_ms", "suspension", "stored_result", "stored_result_left_ms", "interventions", "usage", "revision", "capacity", "description", "unknown_key", "wait_reason")
    NAME_FIELD_NUMBER: _ClassVar[int]
    HOLDERS_FIELD_NUMBER: _ClassVar[int]
    HOLDER_COUNT_FIELD_NUMBER: _ClassVar[int]
    WAITERS_FIELD_NUMBER: _ClassVar[int]
    WAITER_COUNT_FIELD_NUMBER: _ClassVar[int]
    MEMBERS_FIELD_NUMBER: _ClassVar[int]
    MEMBER_COUNT_FIELD_NUMBER: _ClassVar[int]
    COOLDOWN_LEFT_MS_FIELD_NUMBER: _ClassVar[int]
    SUSPENSION_FIELD_NUMBER: _ClassVar[int]
    STORED_RESULT_FIELD_NUMBER: _ClassVar[int]
    STORED_RESULT_LEFT_MS_FIELD_NUMBER: _ClassVar[int]
    INTERVENTIONS_FIELD_NUMBER: _ClassVar[int]
    USAGE_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    CAPACITY_FIELD_NUMBER: _ClassVar[int]
    DESCRIPTION_FIELD_NUMBER: _ClassVar[int]
    UNKNOWN_KEY_FIELD_NUMBER: _ClassVar[int]
    WAIT_REASON_FIELD_NUMBER: _ClassVar[int]
    name: str
    holders: _containers.RepeatedCompositeFieldContainer[ClaimState]
    holder_count: int
    waiters: _containers.RepeatedCompositeFieldContainer[ClaimState]
    waiter_count: int
    members: _containers.RepeatedCompositeFieldContainer[ClaimState]
    member_count: int
    cooldown_left_ms: int
    suspension: NameSuspension
    stored_result: StoredResult
    stored_result_left_ms: int
    interventions: _containers.RepeatedCompositeFieldContainer[NameIntervention]
    usage: NameUsage
    revision: int
    capacity: int
    description: str
    unknown_key: str
    wait_reason: WaitReason
    def __init__(self, name: _Optional[str] = ..., holders: _Optional[_Iterable[_Union[ClaimState, _Mapping]]] = ..., holder_count: _Optional[int] = ..., waiters: _Optional[_Iterable[_Union[ClaimState, _Mapping]]] = ..., waiter_count: _Optional[int] = ..., members: _Optional[_Iterable[_Union[ClaimState, _Mapping]]] = ..., member_count: _Optional[int] = ..., cooldown_left_ms: _Optional[int] = ..., suspension: _Optional[_Union[NameSuspension, _Mapping]] = ..., stored_result: _Optional[_Union[StoredResult, _Mapping]] = ..., stored_result_left_ms: _Optional[int] = ..., interventions: _Optional[_Iterable[_Union[NameIntervention, _Mapping]]] = ..., usage: _Optional[_Union[NameUsage, _Mapping]] = ..., revision: _Optional[int] = ..., capacity: _Optional[int] = ..., description: _Optional[str] = ..., unknown_key: _Optional[str] = ..., wait_reason: _Optional[_Union[WaitReason, _Mapping]] = ...) -> None: ...

class WaitReason(_message.Message):
    __slots__ = ("name", "text", "waits_for_own_hold")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    WAITS_FOR_OWN_HOLD_FIELD_NUMBER: _ClassVar[int]
    name: str
    text: str
    waits_for_own_hold: bool
    def __init__(self, name: _Optional[str] = ..., text: _Optional[str] = ..., waits_for_own_hold: _Optional[bool] = ...) -> None: ...

class ClaimState(_message.Message):
    __slots__ = ("id", "session_id", "session_label", "ttl_left_ms", "names", "mode", "token", "elapsed_ms", "label", "data", "owner", "priority", "permits", "capacity", "permit_numbers", "hold_count", "trace_parent", "never_expires")
    ID_FIELD_NUMBER: _ClassVar[int]
    SESSION_ID_FIELD_NUMBER: _ClassVar[int]
    SESSION_LABEL_FIELD_NUMBER: _ClassVar[int]
    TTL_LEFT_MS_FIELD_NUMBER: _ClassVar[int]
    NAMES_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    ELAPSED_MS_FIELD_NUMBER: _ClassVar[int]
    LABEL_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    PERMITS_FIELD_NUMBER: _ClassVar[int]
    CAPACITY_FIELD_NUMBER: _ClassVar[int]
    PERMIT_NUMBERS_FIELD_NUMBER: _ClassVar[int]
    HOLD_COUNT_FIELD_NUMBER: _ClassVar[int]
    TRACE_PARENT_FIELD_NUMBER: _ClassVar[int]
    NEVER_EXPIRES_FIELD_NUMBER: _ClassVar[int]
    id: int
    session_id: int
    session_label: str
    ttl_left_ms: int
    names: _containers.RepeatedScalarFieldContainer[str]
    mode: ClaimMode
    token: int
    elapsed_ms: int
    label: str
    data: str
    owner: str
    priority: int
    permits: int
    capacity: int
    permit_numbers: _containers.RepeatedScalarFieldContainer[int]
    hold_count: int
    trace_parent: str
    never_expires: bool
    def __init__(self, id: _Optional[int] = ..., session_id: _Optional[int] = ..., session_label: _Optional[str] = ..., ttl_left_ms: _Optional[int] = ..., names: _Optional[_Iterable[str]] = ..., mode: _Optional[_Union[ClaimMode, str]] = ..., token: _Optional[int] = ..., elapsed_ms: _Optional[int] = ..., label: _Optional[str] = ..., data: _Optional[str] = ..., owner: _Optional[str] = ..., priority: _Optional[int] = ..., permits: _Optional[int] = ..., capacity: _Optional[int] = ..., permit_numbers: _Optional[_Iterable[int]] = ..., hold_count: _Optional[int] = ..., trace_parent: _Optional[str] = ..., never_expires: _Optional[bool] = ...) -> None: ...

class NameSuspension(_message.Message):
    __slots__ = ("left_ms", "note")
    LEFT_MS_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    left_ms: int
    note: str
    def __init__(self, left_ms: _Optional[int] = ..., note: _Optional[str] = ...) -> None: ...

class NameIntervention(_message.Message):
    __slots__ = ("kind", "token", "session_id", "note", "ago_ms")
    KIND_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    SESSION_ID_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    AGO_MS_FIELD_NUMBER: _ClassVar[int]
    kind: InterventionKind
    token: int
    session_id: int
    note: str
    ago_ms: int
    def __init__(self, kind: _Optional[_Union[InterventionKind, str]] = ..., token: _Optional[int] = ..., session_id: _Optional[int] = ..., note: _Optional[str] = ..., ago_ms: _Optional[int] = ...) -> None: ...

class NameUsage(_message.Message):
    __slots__ = ("grants", "waited_ms", "waited_ms_max", "releases", "held_ms", "held_ms_max", "gave_up")
    GRANTS_FIELD_NUMBER: _ClassVar[int]
    WAITED_MS_FIELD_NUMBER: _ClassVar[int]
    WAITED_MS_MAX_FIELD_NUMBER: _ClassVar[int]
    RELEASES_FIELD_NUMBER: _ClassVar[int]
    HELD_MS_FIELD_NUMBER: _ClassVar[int]
    HELD_MS_MAX_FIELD_NUMBER: _ClassVar[int]
    GAVE_UP_FIELD_NUMBER: _ClassVar[int]
    grants: int
    waited_ms: int
    waited_ms_max: int
    releases: int
    held_ms: int
    held_ms_max: int
    gave_up: int
    def __init__(self, grants: _Optional[int] = ..., waited_ms: _Optional[int] = ..., waited_ms_max: _Optional[int] = ..., releases: _Optional[int] = ..., held_ms: _Optional[int] = ..., held_ms_max: _Optional[int] = ..., gave_up: _Optional[int] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ("name", "after_revision")
    NAME_FIELD_NUMBER: _ClassVar[int]
    AFTER_REVISION_FIELD_NUMBER: _ClassVar[int]
    name: str
    after_revision: int
    def __init__(self, name: _Optional[str] = ..., after_revision: _Optional[int] = ...) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ("state", "changes", "revision")
    STATE_FIELD_NUMBER: _ClassVar[int]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    state: NameState
    changes: _containers.RepeatedCompositeFieldContainer[ClaimChange]
    revision: int
    def __init__(self, state: _Optional[_Union[NameState, _Mapping]] = ..., changes: _Optional[_Iterable[_Union[ClaimChange, _Mapping]]] = ..., revision: _Optional[int] = ...) -> None: ...

class ClaimChange(_message.Message):
    __slots__ = ("revision", "kind", "claim", "reason")
    REVISION_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    CLAIM_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    revision: int
    kind: ChangeKind
    claim: ClaimState
    reason: LeaveReason
    def __init__(self, revision: _Optional[int] = ..., kind: _Optional[_Union[ChangeKind, str]] = ..., claim: _Optional[_Union[ClaimState, _Mapping]] = ..., reason: _Optional[_Union[LeaveReason, str]] = ...) -> None: ...

class Topology(_message.Message):
    __slots__ = ("leader_id", "members", "founding_id")
    LEADER_ID_FIELD_NUMBER: _ClassVar[int]
    MEMBERS_FIELD_NUMBER: _ClassVar[int]
    FOUNDING_ID_FIELD_NUMBER: _ClassVar[int]
    leader_id: int
    members: _containers.RepeatedCompositeFieldContainer[TopologyMember]
    founding_id: int
    def __init__(self, leader_id: _Optional[int] = ..., members: _Optional[_Iterable[_Union[TopologyMember, _Mapping]]] = ..., founding_id: _Optional[int] = ...) -> None: ...

class TopologyMember(_message.Message):
    __slots__ = ("id", "client_address", "peer_address", "connected")
    ID_FIELD_NUMBER: _ClassVar[int]
    CLIENT_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    CONNECTED_FIELD_NUMBER: _ClassVar[int]
    id: int
    client_address: str
    peer_address: str
    connected: bool
    def __init__(self, id: _Optional[int] = ..., client_address: _Optional[str] = ..., peer_address: _Optional[str] = ..., connected: _Optional[bool] = ...) -> None: ...

class GetStatusRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class GetStatusResponse(_message.Message):
    __slots__ = ("cluster_id", "node_id", "version", "role", "term", "topology", "commit_index", "applied_index", "session_count", "name_count", "feature_level", "fence_reason", "reserves", "client_port", "peer_port", "descriptors_max", "certificate_expires_ms", "shortage", "results", "leader_priority", "slow_write_ms", "clock_ahead_ms", "zone_data")
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    ROLE_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    TOPOLOGY_FIELD_NUMBER: _ClassVar[int]
    COMMIT_INDEX_FIELD_NUMBER: _ClassVar[int]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    SESSION_COUNT_FIELD_NUMBER: _ClassVar[int]
    NAME_COUNT_FIELD_NUMBER: _ClassVar[int]
    FEATURE_LEVEL_FIELD_NUMBER: _ClassVar[int]
    FENCE_REASON_FIELD_NUMBER: _ClassVar[int]
    RESERVES_FIELD_NUMBER: _ClassVar[int]
    CLIENT_PORT_FIELD_NUMBER: _ClassVar[int]
    PEER_PORT_FIELD_NUMBER: _ClassVar[int]
    DESCRIPTORS_MAX_FIELD_NUMBER: _ClassVar[int]
    CERTIFICATE_EXPIRES_MS_FIELD_NUMBER: _ClassVar[int]
    SHORTAGE_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    LEADER_PRIORITY_FIELD_NUMBER: _ClassVar[int]
    SLOW_WRITE_MS_FIELD_NUMBER: _ClassVar[int]
    CLOCK_AHEAD_MS_FIELD_NUMBER: _ClassVar[int]
    ZONE_DATA_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    node_id: int
    version: str
    role: NodeRole
    term: int
    topology: Topology
    commit_index: int
    applied_index: int
    session_count: int
    name_count: int
    feature_level: int
    fence_reason: str
    reserves: _containers.RepeatedCompositeFieldContainer[ResourceReserve]
    client_port: PortStatus
    peer_port: PortStatus
    descriptors_max: int
    certificate_expires_ms: int
    shortage: str
    results: ResultUsage
    leader_priority: int
    slow_write_ms: int
    clock_ahead_ms: int
    zone_data: str
    def __init__(self, cluster_id: _Optional[str] = ..., node_id: _Optional[int] = ..., version: _Optional[str] = ..., role: _Optional[_Union[NodeRole, str]] = ..., term: _Optional[int] = ..., topology: _Optional[_Union[Topology, _Mapping]] = ..., commit_index: _Optional[int] = ..., applied_index: _Optional[int] = ..., session_count: _Optional[int] = ..., name_count: _Optional[int] = ..., feature_level: _Optional[int] = ..., fence_reason: _Optional[str] = ..., reserves: _Optional[_Iterable[_Union[ResourceReserve, _Mapping]]] = ..., client_port: _Optional[_Union[PortStatus, _Mapping]] = ..., peer_port: _Optional[_Union[PortStatus, _Mapping]] = ..., descriptors_max: _Optional[int] = ..., certificate_expires_ms: _Optional[int] = ..., shortage: _Optional[str] = ..., results: _Optional[_Union[ResultUsage, _Mapping]] = ..., leader_priority: _Optional[int] = ..., slow_write_ms: _Optional[int] = ..., clock_ahead_ms: _Optional[int] = ..., zone_data: _Optional[str] = ...) -> None: ...

class ResourceReserve(_message.Message):
    __slots__ = ("resource", "free_bytes", "reserve_bytes")
    RESOURCE_FIELD_NUMBER: _ClassVar[int]
    FREE_BYTES_FIELD_NUMBER: _ClassVar[int]
    RESERVE_BYTES_FIELD_NUMBER: _ClassVar[int]
    resource: ResourceKind
    free_bytes: int
    reserve_bytes: int
    def __init__(self, resource: _Optional[_Union[ResourceKind, str]] = ..., free_bytes: _Optional[int] = ..., reserve_bytes: _Optional[int] = ...) -> None: ...

class PortStatus(_message.Message):
    __slots__ = ("connections", "connections_max", "connections_per_address_max", "calls", "calls_max", "calls_per_connection_max", "buffered_bytes", "buffered_bytes_max", "buffered_bytes_per_connection_max", "connections_refused", "connections_closed", "calls_refused")
    CONNECTIONS_FIELD_NUMBER: _ClassVar[int]
    CONNECTIONS_MAX_FIELD_NUMBER: _ClassVar[int]
    CONNECTIONS_PER_ADDRESS_MAX_FIELD_NUMBER: _ClassVar[int]
    CALLS_FIELD_NUMBER: _ClassVar[int]
    CALLS_MAX_FIELD_NUMBER: _ClassVar[int]
    CALLS_PER_CONNECTION_MAX_FIELD_NUMBER: _ClassVar[int]
    BUFFERED_BYTES_FIELD_NUMBER: _ClassVar[int]
    BUFFERED_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    BUFFERED_BYTES_PER_CONNECTION_MAX_FIELD_NUMBER: _ClassVar[int]
    CONNECTIONS_REFUSED_FIELD_NUMBER: _ClassVar[int]
    CONNECTIONS_CLOSED_FIELD_NUMBER: _ClassVar[int]
    CALLS_REFUSED_FIELD_NUMBER: _ClassVar[int]
    connections: int
    connections_max: int
    connections_per_address_max: int
    calls: int
    calls_max: int
    calls_per_connection_max: int
    buffered_bytes: int
    buffered_bytes_max: int
    buffered_bytes_per_connection_max: int
    connections_refused: int
    connections_closed: int
    calls_refused: int
    def __init__(self, connections: _Optional[int] = ..., connections_max: _Optional[int] = ..., connections_per_address_max: _Optional[int] = ..., calls: _Optional[int] = ..., calls_max: _Optional[int] = ..., calls_per_connection_max: _Optional[int] = ..., buffered_bytes: _Optional[int] = ..., buffered_bytes_max: _Optional[int] = ..., buffered_bytes_per_connection_max: _Optional[int] = ..., connections_refused: _Optional[int] = ..., connections_closed: _Optional[int] = ..., calls_refused: _Optional[int] = ...) -> None: ...

class CallStart(_message.Message):
    __slots__ = ("method", "request", "timeout_ms", "authorization")
    METHOD_FIELD_NUMBER: _ClassVar[int]
    REQUEST_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    AUTHORIZATION_FIELD_NUMBER: _ClassVar[int]
    method: str
    request: bytes
    timeout_ms: int
    authorization: str
    def __init__(self, method: _Optional[str] = ..., request: _Optional[bytes] = ..., timeout_ms: _Optional[int] = ..., authorization: _Optional[str] = ...) -> None: ...
