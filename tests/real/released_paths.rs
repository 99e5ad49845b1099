//! Every public path of release 231e01b. Programs were written against them, so this file must go on compiling.
//!
//! The list is fixed: it is not renewed when items are added.

#![allow(deprecated, unused_imports)]

use seedbed::{
    Check as _, Cli as _, check as _, check_str as _, choice as _, chunks as _, cli as _, contract as _,
    election as _, history as _, hunt as _, ordered as _, replication as _, reports as _, scenarios as _,
    settings as _, sim as _, transport as _, variants as _, written as _,
};
use seedbed_client::blocking::Client as _;
use seedbed_client::{Bytes as _, Client as _, Error as _, File as _, Statistics as _, blocking as _};
use seedbed_core::access::{
    Access as _, AccessError as _, Answer as _, Change as _, Credential as _, Directory as _, Entry as _,
    Grant as _, Key as _, Level as _, NAME as _, Parameters as _, Query as _, SECRET_MIN as _, User as _,
};
use seedbed_core::cache::{
    Answer as _, Cache as _, CacheProbe as _, Cached as _, Command as _, Config as _, Entry as _, Flaw as _,
    Header as _, History as _, Load as _, Message as _, NAME as _, News as _, Notice as _, PATTERN_MAX as _,
    Parameters as _, Policy as _, Purge as _, Purges as _, Query as _, Reply as _, Request as _, Status as _,
    Store as _, Ticket as _, Timer as _, decoded as _, owner as _,
};
use seedbed_core::chunks::split::{place as _, split as _};
use seedbed_core::chunks::{
    CHUNKS_MAX as _, Catalogue as _, Chunks as _, ChunksProbe as _, Command as _, Config as _, Entry as _,
    FILES_MAX as _, File as _, Filed as _, GATEWAY as _, Gateway as _, Job as _, Load as _, Message as _,
    NAME_MAX as _, Notice as _, Output as _, PAGE_MAX as _, Parameters as _, Part as _, Placed as _,
    REQUESTS_MAX as _, Record as _, Refusal as _, Reply as _, Storage as _, Timer as _, blobs as _,
    digest as _, split as _,
};
use seedbed_core::contract::frame::{
    BLOB_HEADER_SIZE as _, FRAME_MAX as _, Frame as _, FrameError as _, HEADER_SIZE as _, Header as _,
    KIND_BLOB as _, KIND_LINK_MIN as _, KIND_MESSAGE as _, Sealed as _, decode as _, decode_shared as _,
    decode_with as _, encode as _, encode_with as _, open as _, seal as _,
};
use seedbed_core::contract::{
    Answer as _, BAR_NODES_MAX as _, BARS_MAX as _, Bar as _, BarNode as _, Blob as _, BlobId as _,
    BlobInput as _, BlobState as _, Check as _, CommandId as _, Context as _, Data as _, Declared as _,
    Dice as _, Duration as _, Effect as _, EffectOf as _, Embeds as _, Ending as _, Findings as _,
    Gauge as _, GaugeValue as _, Input as _, InputOf as _, Json as _, JsonError as _, Keys as _, Lane as _,
    Lanes as _, Life as _, Lifted as _, Machine as _, Members as _, Metric as _, MetricKind as _,
    Moment as _, Never as _, NodeId as _, Observation as _, Opening as _, Page as _, Place as _, Probe as _,
    Protocol as _, Purpose as _, Roll as _, Span as _, StateSpan as _, Store as _, Subject as _, Tag as _,
    Time as _, Turn as _, View as _, Violation as _, Wire as _, Yield as _, expect_role as _, frame as _,
    unknown_condition as _,
};
use seedbed_core::distri::{
    Address as _, Body as _, CLIENTS_MAX as _, Clients as _, Command as _, Config as _, Content as _,
    Database as _, Distri as _, DistriProbe as _, Election as _, Load as _, Message as _, Notice as _,
    PUBLIC as _, Parameters as _, PublishedRun as _, Reply as _, RequestFailure as _, Server as _,
    Service as _, Timer as _,
};
use seedbed_core::distribution::{
    Adjust as _, Distribution as _, DistributionError as _, DistributionSpec as _,
    DistributionSpecError as _, Files as _, GAMMA_SHAPES as _, LATENCY as _, LONGEST as _, SAMPLES_MAX as _,
    SIGMA_MAX as _, Unit as _, WEIBULL_SHAPES as _, unit as _,
};
use seedbed_core::districloud::{
    Board as _, CloudNode as _, Command as _, Config as _, DistriCloud as _, DistriCloudProbe as _, HUB as _,
    Hub as _, Load as _, Member as _, Message as _, Notice as _, OVERLAP_MAX as _, Output as _,
    Parameters as _, PublishedFigures as _, Refusal as _, Reply as _, Rule as _, Spec as _, State as _,
    TASKS_MAX as _, Task as _, TaskId as _, Timer as _,
};
use seedbed_core::edges::{
    Config as _, Content as _, Edges as _, EdgesProbe as _, Message as _, Notice as _, Parameters as _,
    Routing as _, Timer as _,
};
use seedbed_core::election::bully::{
    Bully as _, Config as _, Detection as _, Message as _, Parameters as _, Timer as _,
};
use seedbed_core::election::raft::{
    Config as _, Flaw as _, Message as _, Parameters as _, Position as _, Raft as _, Record as _, Timer as _,
};
use seedbed_core::election::ring::{
    Config as _, Detection as _, Leg as _, Message as _, Order as _, Parameters as _, Ring as _, Timer as _,
    Token as _, Tour as _,
};
use seedbed_core::election::{
    Ask as _, CONDITIONS as _, Class as _, Command as _, ElectionProbe as _, Elector as _, Kind as _,
    Load as _, METRICS as _, Notice as _, PROMISES as _, Reply as _, TERM_PROMISES as _, Voters as _,
    bully as _, check_timing as _, raft as _, ring as _,
};
use seedbed_core::history::{
    Action as _, History as _, Model as _, Operation as _, Outcome as _, Problem as _, Reader as _,
    Recorded as _, Shown as _, Transactions as _, Value as _, Verdict as _, Violation as _,
};
use seedbed_core::kv::{
    Answer as _, Change as _, Entry as _, Item as _, KEY_MAX as _, Kv as _, LEASE_KEYS_MAX as _,
    LEASE_TIME as _, LIST_MAX as _, Limit as _, Load as _, Parameters as _, Query as _, Store as _,
    VALUE_MAX as _,
};
use seedbed_core::mesh::Packet as _;
use seedbed_core::objects::cipher::{OVERHEAD as _, Purpose as _, open as _, seal as _};
use seedbed_core::objects::{
    Answer as _, Assignment as _, CHUNK as _, CLUSTER_KEY as _, Catalogue as _, Census as _, Command as _,
    Condition as _, Config as _, Entry as _, FILE_MAX as _, File as _, FileError as _, Files as _,
    FilesProbe as _, Flaw as _, Health as _, Holdings as _, INLINE_MAX as _, Job as _, JobOutcome as _,
    Layout as _, Listing as _, Load as _, Location as _, Message as _, Metadata as _, NAME as _,
    NAME_MAX as _, NewChunk as _, NodeHealth as _, NodeState as _, Notice as _, Output as _, Parameters as _,
    Part as _, Person as _, Progress as _, Query as _, Quota as _, Receipt as _, Record as _, Reply as _,
    Report as _, Rules as _, Share as _, StorageNode as _, Timer as _, Upload as _, VIEW_SECONDS as _,
    VIEWS_MAX as _, Viewer as _, WEIGHT_MAX as _, ZONE_MAX as _, check_name as _, cipher as _,
};
use seedbed_core::ordered::{
    Entry as _, IntoIter as _, IntoMembers as _, Iter as _, IterMut as _, Keys as _, Members as _,
    OccupiedEntry as _, OrderedMap as _, OrderedSet as _, SharedMap as _, VacantEntry as _, Values as _,
};
use seedbed_core::replication::{
    Ask as _, Asker as _, CONDITIONS as _, Command as _, Config as _, ENTRY_MAX as _, Entry as _, Flaw as _,
    Group as _, GroupProbe as _, GroupStatus as _, METRICS as _, MachineSubject as _, MemberChange as _,
    MemberError as _, Membership as _, Message as _, Notice as _, Origin as _, Outcome as _, PROMISES as _,
    Parameters as _, Payload as _, ROLES as _, Record as _, Refusal as _, Request as _, Timer as _, Tip as _,
};
use seedbed_core::scheduler::call::{
    ARGUMENT_BYTES_MAX as _, Call as _, Limits as _, MODULE_BYTES_MAX as _, Service as _, stand_in as _,
};
use seedbed_core::scheduler::cluster::{
    AssignedCopy as _, Byzantine as _, Change as _, Cluster as _, ClusterProbe as _, Command as _,
    Config as _, Flaw as _, HUB as _, How as _, HubNode as _, Job as _, JobOutcome as _, Load as _,
    Message as _, Notice as _, Parameters as _, Query as _, Record as _, Refusal as _, ReplicatedHub as _,
    Reply as _, Sabotage as _, Submissions as _, Summary as _, TaskStatus as _, Timer as _,
    WorkDistribution as _, Worker as _, WorkerSpec as _, WorkerStatus as _, Workflow as _,
};
use seedbed_core::scheduler::dag::{
    Choice as _, Costs as _, DynamicList as _, EDGES_MAX as _, Edge as _, Execution as _, Flaw as _,
    GraphError as _, HORIZON_MAX as _, Instance as _, InstanceError as _, Link as _, NAME_MAX as _,
    Network as _, PROCESSORS_MAX as _, Placement as _, Policy as _, Schedule as _, Speed as _,
    TABLE_MAX as _, TASKS_MAX as _, Task as _, TaskGraph as _, downward_ranks as _, upward_ranks as _,
};
use seedbed_core::scheduler::hub::{
    Binding as _, Breach as _, CORES_MAX as _, Candidate as _, Capacity as _, CopyId as _, CopyOutcome as _,
    DagPolicy as _, EndedTasks as _, Entry as _, Event as _, Health as _, Hub as _, HubLoader as _,
    KEYS_MAX as _, Key as _, NEEDS_MAX as _, Needs as _, NodePolicy as _, Output as _,
    PLANNED_CORES_MAX as _, PLANNED_EDGES_MAX as _, PLANNED_TASKS_MAX as _, Parameters as _, Profile as _,
    QueuePolicy as _, REASON_BYTES_MAX as _, RETRIES_MAX as _, Reply as _, RequestError as _, Rules as _,
    Shares as _, Spec as _, State as _, TAG_BYTES_MAX as _, TAGS_MAX as _, TaskFailure as _,
    TaskHistory as _, TaskId as _, TaskStage as _, TaskView as _, UnreadablePage as _, UserId as _,
    Watch as _, WorkView as _, WorkerView as _,
};
use seedbed_core::scheduler::import::{
    ARRIVALS_MAX as _, Arrival as _, COMPARISONS_MAX as _, ImportError as _, SCHEMA_VERSIONS as _,
    TaskNeeds as _, Workflow as _, stg as _, swf as _, times as _, wfcommons as _, workflow as _,
};
use seedbed_core::scheduler::trust::formulas::{
    beta_evidence as _, beta_reputation as _, credibility as _, eigentrust as _, group_credibilities as _,
    m_first_error as _, m_first_jobs as _, spot_check_error as _, spot_check_error_max as _,
};
use seedbed_core::scheduler::trust::{
    ANSWER_BYTES_MAX as _, AcceptedAnswer as _, Comparator as _, Comparison as _, Conduct as _, Decimal as _,
    Draw as _, DrawRefusal as _, Fixed as _, Group as _, Identity as _, Judgement as _, Moment as _,
    NUMBERS_MAX as _, Parameters as _, Policy as _, Reason as _, Saboteur as _, Seat as _, Standing as _,
    TaskAnswer as _, Tolerance as _, TrustBook as _, Validation as _, Verdict as _, VoteError as _,
    Votes as _, formulas as _,
};
use seedbed_core::scheduler::{call as _, cluster as _, dag as _, hub as _, import as _, trust as _};
use seedbed_core::services::{
    Answer as _, BYTES_MAX as _, Call as _, CallError as _, Command as _, Config as _, Directory as _,
    Entry as _, Function as _, Header as _, Job as _, JobOutcome as _, Load as _, Message as _, NAME as _,
    Notice as _, Parameters as _, Query as _, Reply as _, Services as _, ServicesProbe as _, Status as _,
    TIME_MAX as _, Timer as _,
};
use seedbed_core::settings::{
    Aliases as _, Bytes as _, Choice as _, DURATION_MAX as _, Entry as _, Field as _, Fields as _, Keys as _,
    LIST_MAX as _, Limits as _, Misread as _, Node as _, PROBLEMS_MAX as _, Probability as _, Problem as _,
    Problems as _, QuantityError as _, Rate as _, Setting as _, Settings as _, Shape as _, Span as _,
    Spanned as _, StoredValue as _, TEXT_MAX as _, Table as _, Tagged as _, Value as _, Variant as _,
    nearest as _, read as _, support as _,
};
use seedbed_core::swim::{
    Body as _, Command as _, Config as _, Message as _, News as _, Notice as _, Parameters as _, Reply as _,
    Standing as _, Swim as _, SwimProbe as _, Timer as _,
};
use seedbed_core::sync::collection::{
    CollectionState as _, Deletes as _, FieldKind as _, Name as _, Schema as _,
};
use seedbed_core::sync::document::{DocumentState as _, WriteContext as _};
use seedbed_core::sync::reconcile::{
    Aggregate as _, CollectionKey as _, Counters as _, Entry as _, EntrySet as _, Key as _, Knowledge as _,
    Method as _, Options as _, Order as _, Session as _, SessionError as _, SessionKey as _,
    SessionOutcome as _, SessionStep as _, WRITERS_MAX as _, WantedEntry as _,
};
use seedbed_core::sync::replica::{
    Ask as _, Command as _, Config as _, DocumentView as _, Flaw as _, Load as _, Message as _, Notice as _,
    Parameters as _, Peers as _, Record as _, Replica as _, ReplicaProbe as _, Reply as _, SessionId as _,
    Timer as _, Tombstones as _, Version as _, VersionError as _,
};
use seedbed_core::sync::stamp::{Clock as _, ClockAheadError as _, Stamp as _};
use seedbed_core::sync::store::{
    Change as _, Deletion as _, Feed as _, FeedItem as _, Filter as _, Order as _, Page as _, Query as _,
    Receipt as _, Record as _, Store as _, StoredDocument as _, Test as _, WriteResult as _,
};
use seedbed_core::sync::{
    Change as _, Clock as _, ClockAheadError as _, CollectionState as _, DOCUMENT_NAME_MAX as _,
    Deletes as _, DocumentId as _, DocumentIdError as _, DocumentState as _, FieldKind as _, Limits as _,
    Name as _, Pointer as _, PointerError as _, Receipt as _, Record as _, Refusal as _, Schema as _,
    Stamp as _, Store as _, VersionVector as _, Writer as _, collection as _, document as _, reconcile as _,
    replica as _, stamp as _, store as _,
};
use seedbed_core::table::{
    ARRIVALS_MAX as _, Body as _, COLUMNS_MAX as _, Cell as _, ColumnName as _, Columns as _, Dates as _,
    Decimal as _, Table as _, TableError as _, Unit as _, Wanted as _, arrivals as _, cell as _,
    excerpt as _, is_no_time as _, is_round_trip as _, unclear as _, words as _,
};
use seedbed_core::{
    access as _, cache as _, choice as _, chunks as _, contract as _, distri as _, distribution as _,
    districloud as _, edges as _, election as _, history as _, kv as _, mesh as _, objects as _,
    ordered as _, replication as _, scheduler as _, services as _, settings as _, swim as _, sync as _,
    table as _, variants as _, written as _,
};
use seedbed_reports::stats::{
    CONFIDENCE as _, Contrast as _, Estimate as _, Interval as _, KolmogorovSmirnov as _, Pool as _,
    Test as _, contrast as _, dkw_half_width as _, holm as _, kolmogorov_smirnov as _, mean as _,
    mean_interval as _, quantile as _, standard_deviation as _, student_quantile as _,
};
use seedbed_reports::{
    About as _, Bar as _, BarNode as _, Center as _, Chart as _, ChartKind as _, Check as _, Column as _,
    Compared as _, Comparison as _, Difference as _, Dimension as _, Drawing as _, Ending as _, Error as _,
    Expected as _, Experiment as _, Fault as _, Flaw as _, Formula as _, PARAMETERS_OF as _, Parameter as _,
    Place as _, PointSetting as _, Quantity as _, Reference as _, Rendered as _, Result as _, Role as _,
    Row as _, Run as _, Sample as _, Section as _, SeenFlaw as _, Series as _, Span as _, Statistic as _,
    Summary as _, Table as _, Unit as _, Value as _, Verdict as _, Violation as _, compare as _, draw as _,
    natural_order as _, only_at as _, render as _, sample_columns as _, sample_values as _, stats as _,
    summarise as _,
};
use seedbed_scenarios::deploy::{
    Address as _, AddressError as _, AdmissionError as _, Api as _, BackupError as _, BackupInfo as _,
    ClusterFile as _, ClusterPlan as _, EpochError as _, FormatError as _, Home as _, HomeError as _,
    HomeLock as _, Hosted as _, Joined as _, JoinedNode as _, Joiner as _, KEYS_MAX as _, Limits as _,
    LogLevel as _, MEMBERS_MAX as _, Member as _, NoProcess as _, NodeFile as _, NodeFolder as _,
    NodePlan as _, NodeRunner as _, Process as _, ProcessParseError as _, Restored as _, Seat as _,
    SecretKey as _, ServeError as _, Service as _, Services as _, Signals as _, Token as _, backup as _,
    restore as _,
};
use seedbed_scenarios::explain::{
    EVENTS_MAX as _, Likelihood as _, Side as _, Trace as _, diverge as _, why as _,
};
use seedbed_scenarios::explore::{Counterexample as _, Explored as _, Model as _, explore as _};
use seedbed_scenarios::format::{
    Assignments as _, Axis as _, Case as _, DEPTH_MAX as _, Document as _, FILE_MAX as _, NOWHERE as _,
    POINTS_MAX as _, Point as _, Range as _, Report as _, Text as _, expand as _, json_schema as _,
    listing as _,
};
use seedbed_scenarios::hunt::{
    Case as _, Failure as _, Finding as _, Search as _, Shrunk as _, Target as _, crashpoints as _,
    shrink as _,
};
use seedbed_scenarios::input::{Bytes as _, open as _, text as _};
use seedbed_scenarios::library::{Builtin as _, CLUSTERS as _, SCENARIOS as _, find as _};
use seedbed_scenarios::real::{Measured as _, Measurements as _, Scratch as _, calibrate as _};
use seedbed_scenarios::run::trial::{Examined as _, Happening as _, Listener as _, Stepped as _, Trial as _};
use seedbed_scenarios::run::{
    ARBITRARY as _, Asked as _, Broken as _, COPY as _, CopiedFile as _, Engine as _, Entry as _,
    EventLog as _, Experiment as _, Failure as _, FinishedRun as _, Job as _, Journal as _, Judgement as _,
    Monitor as _, Options as _, Outcome as _, Owed as _, Past as _, Point as _, Precision as _,
    RUNS_MAX as _, Ready as _, Registry as _, Replay as _, Request as _, Results as _, RuleViolation as _,
    RunFailure as _, RunGuarantee as _, RunOutcome as _, Runs as _, Seeds as _, Shard as _, Source as _,
    Tally as _, read_faults as _, replay as _, replay_command as _, run_all as _, run_all_real as _,
    run_some as _, run_some_real as _, trial as _,
};
use seedbed_scenarios::scenario::{
    AddedFault as _, Arrivals as _, BurstSpec as _, ChartSpec as _, Check as _, ClockSpec as _, Cluster as _,
    CommandSpec as _, Comparison as _, CpuOf as _, CpuSpec as _, CrashSpec as _, DiskLoss as _,
    DiskSpec as _, DrawSpec as _, Exception as _, Expect as _, ExploreSpec as _, Fault as _, HuntSpec as _,
    Json as _, Kind as _, MessageFate as _, MessageSpec as _, NODES_MAX as _, NetworkSpec as _,
    NodeDice as _, PastSpec as _, ReferenceSpec as _, ReorderSpec as _, Rule as _, RunSpec as _,
    SEEDS_MAX as _, Scenario as _, Script as _, Several as _, Statistic as _, TableSpec as _, Threshold as _,
    Ties as _, What as _, Workload as _, Workloads as _, distribution as _, speed_of as _,
};
use seedbed_scenarios::{
    deploy as _, explain as _, explore as _, format as _, hunt as _, input as _, library as _, real as _,
    recording as _, run as _, scenario as _,
};
use seedbed_sim::clock::{Clock as _, Clocks as _, DRIFT_PPB_MAX as _, Origin as _, WALL_START as _};
use seedbed_sim::fault::{
    Action as _, Fit as _, Generator as _, Groups as _, Heal as _, Kind as _, OUTAGES_MAX as _, Outage as _,
    Profile as _, Scene as _, Schedule as _, Selector as _, SelectorError as _, Timed as _, Trace as _,
    TraceError as _, When as _, end_of as _, heal as _,
};
use seedbed_sim::network::{
    Burst as _, Disturbance as _, Fate as _, Link as _, MessageRule as _, Network as _, NodeSet as _,
    Passage as _, Reorder as _, Traffic as _, names as _,
};
use seedbed_sim::queue::{Queue as _, prefetch as _};
use seedbed_sim::topology::{
    LATENCY_MAX as _, LINKS_MAX as _, Map as _, MapKeys as _, Matrix as _, NAME_MAX as _, REGIONS_MAX as _,
    TEXT_MAX as _, TopologyError as _,
};
use seedbed_sim::{
    CpuModel as _, CrashPoint as _, Digest as _, Discipline as _, DiskModel as _, Down as _, Drop as _,
    Loss as _, MODEL_VERSION as _, Perform as _, RecordedLife as _, Replaying as _, Services as _,
    Setup as _, Tally as _, Watch as _, World as _, clock as _, distribution as _, fault as _, network as _,
    queue as _, table as _, topology as _,
};
use seedbed_transport::access::resources as _;
use seedbed_transport::agreement::agree as _;
use seedbed_transport::cache::{CacheError as _, CacheServer as _, resources as _};
use seedbed_transport::clock::{Alarm as _, Clock as _, DRIFT_PPB_MAX as _, Skew as _, since_boot as _};
use seedbed_transport::compute::{
    CALLS_DEEP_MAX as _, ComputeError as _, FUEL_AT_ONCE as _, MODULES_KEPT as _, PRIMES_TO_MAX as _,
    TABLE_ELEMENTS_MAX as _, TABLES_MAX as _, compute as _, perform as _,
};
use seedbed_transport::documents::resources as _;
use seedbed_transport::durations::{BOUNDS as _, Durations as _};
use seedbed_transport::host::{
    CommandError as _, Counters as _, ExitReason as _, Handle as _, LifeHandle as _, Moment as _,
    Service as _, Services as _, Setup as _, Watch as _, start as _,
};
use seedbed_transport::http::events::{
    Batch as _, EVENTS_MAX as _, Event as _, EventDetails as _, EventLog as _, Gap as _, Kind as _,
    NodeSnapshot as _, NodeView as _, Observer as _, WHAT_MAX as _,
};
use seedbed_transport::http::rest::schema::{
    Schemas as _, boolean as _, described as _, list as _, map as _, named as _, natural as _, nullable as _,
    object as _, one_of as _, reference as _, text as _,
};
use seedbed_transport::http::rest::{
    DISK_FULL as _, NO_REPLY as _, NODE_DOWN as _, escaped as _, excerpt as _, flag as _, json as _,
    json_text as _, limit as _, natural as _, pairs as _, pairs_with_repeats as _, request_key as _,
    schema as _, value as _,
};
use seedbed_transport::http::summary::{of as _, told as _};
use seedbed_transport::http::{
    About as _, Access as _, Answer as _, ApiState as _, AppState as _, Body as _, BoxFuture as _,
    CLUSTER as _, Caller as _, Certificate as _, CertificateError as _, Cloud as _, Cut as _,
    DiskStatus as _, Faults as _, Figure as _, FigureKind as _, HostedNode as _, HttpLimits as _,
    HttpServer as _, HttpServerError as _, Keys as _, LaneStatus as _, Lanes as _, LinkStatus as _,
    MemberList as _, MemberStatus as _, Node as _, NodeError as _, OVERLAP as _, Operation as _,
    Parameter as _, Payload as _, Place as _, Problem as _, Resources as _, RevokeRequest as _,
    RevokeResponse as _, RotateRequest as _, RotateResponse as _, Route as _, Routes as _, Scope as _,
    ServiceStatus as _, Settings as _, Status as _, TOKEN_MIN as _, Token as _, TypedApi as _, Way as _,
    axum as _, events as _, rest as _, summary as _, typed_api as _,
};
use seedbed_transport::identity::{
    ADDRESS_MAX as _, ALPN_JOIN as _, ALPN_PEER as _, ALPN_ROSTER as _, AcceptedConnection as _,
    CLUSTER_MAX as _, Caller as _, Changes as _, Configuration as _, ExchangeOutcome as _, FIRST_JOINED as _,
    Grant as _, JoinDeniedError as _, JoinError as _, KEYS_MAX as _, KeyFileError as _, KeyParseError as _,
    LIFETIME_MAX as _, MEMBERS_MAX as _, Member as _, MembershipExchange as _, Node as _, PeerAcceptor as _,
    PublicKey as _, REQUEST_MAX as _, REQUEST_TIME as _, Roster as _, RosterError as _, RosterService as _,
    RosterServiceError as _, SETTINGS_MAX as _, SecretKey as _, SignedStatement as _, Statement as _,
    StatementError as _, Token as _, TokenId as _, TokenParseError as _, Trust as _, Validity as _,
    Welcome as _, client_config as _, dialling as _, join as _, nobody as _, node_for as _, peer_key as _,
    remember as _, server_config as _, serving as _,
};
use seedbed_transport::kv::resources as _;
use seedbed_transport::limits::Limits as _;
use seedbed_transport::link::counters::{Count as _, Counters as _};
use seedbed_transport::link::events::{DisconnectReason as _, Event as _, Events as _};
use seedbed_transport::link::fault_injection::{
    Cuts as _, Fate as _, FaultPolicy as _, FaultyLink as _, NoFaults as _, Passage as _, Way as _,
};
use seedbed_transport::link::memory::{Memory as _, Net as _};
use seedbed_transport::link::tcp::Tcp as _;
use seedbed_transport::link::tls::{Socket as _, Tls as _};
use seedbed_transport::link::{
    BulkRuntime as _, Carrier as _, Config as _, Count as _, Counters as _, DisconnectReason as _,
    Event as _, Events as _, Frames as _, HelloError as _, Incoming as _, Link as _, Multiplexer as _,
    Peers as _, SUMMARY_MAX as _, SendError as _, ServiceVersions as _, Session as _, StreamLink as _,
    counters as _, events as _, fault_injection as _, memory as _, tcp as _, tls as _,
};
use seedbed_transport::objects::{CHECKSUM as _, SHARE_HEADER as _, SHARE_SECRET as _, resources as _};
use seedbed_transport::recording::{
    About as _, Difference as _, Matched as _, Messages as _, Meter as _, Recorded as _, Recorder as _,
    RecordingError as _, Recordings as _, ReplayReport as _, Replayed as _, Step as _, Timeline as _,
    Verdict as _, about as _, lives as _, nodes as _, replay as _, replay_with as _,
};
use seedbed_transport::services::pictures::capacity as _;
use seedbed_transport::services::sealed::open as _;
use seedbed_transport::services::{
    Function as _, Functions as _, Input as _, Repeat as _, pictures as _, resources as _, sealed as _,
};
use seedbed_transport::store::faulty::{Faults as _, FaultyStore as _, Settings as _};
use seedbed_transport::store::log::{Log as _, Options as _, WRITE_MAX as _, copy as _};
use seedbed_transport::store::memory::{Memory as _, Session as _};
use seedbed_transport::store::pack::{FOLDER as _, Pack as _, Pinned as _};
use seedbed_transport::store::{
    Loss as _, OpenedStore as _, Store as _, StoreError as _, faulty as _, log as _, memory as _, pack as _,
};
use seedbed_transport::task::{BoxFuture as _, spawn as _};
use seedbed_transport::tasks::{SUBMITTED_MAX as _, WAIT_MAX as _, resources as _, services as _};
use seedbed_transport::{
    Limits as _, access as _, agreement as _, cache as _, clock as _, compute as _, documents as _,
    durations as _, host as _, http as _, identity as _, kv as _, limits as _, link as _, objects as _,
    recording as _, services as _, store as _, task as _, tasks as _,
};

/// `seedbed` offers the same modules as the crates below it, and not copies that could lack something.
mod through_seedbed {
    use seedbed::chunks::{CHUNKS_MAX as _, Catalogue as _, Chunks as _};
    use seedbed::contract::{Answer as _, BAR_NODES_MAX as _, BARS_MAX as _};
    use seedbed::election::{Ask as _, CONDITIONS as _, Class as _};
    use seedbed::history::{Action as _, History as _, Model as _};
    use seedbed::ordered::{Entry as _, IntoIter as _, IntoMembers as _};
    use seedbed::replication::{Ask as _, Asker as _, CONDITIONS as _};
    use seedbed::reports::{About as _, Bar as _, BarNode as _};
    use seedbed::scenarios::{deploy as _, explain as _, explore as _};
    use seedbed::settings::{Aliases as _, Bytes as _, Choice as _};
    use seedbed::sim::{CpuModel as _, CrashPoint as _, Digest as _};
    use seedbed::transport::{Limits as _, access as _, agreement as _};
}
