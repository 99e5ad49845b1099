//! The measurements that Distri's authors published, for comparison in reports.

/// One run of the original's database test. All clients start at once, and each sends four requests, one
/// after the other.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PublishedRun {
    /// The number of servers.
    pub servers: u32,
    /// The number of clients.
    pub clients: u32,
    /// The number of failed requests, of four per client.
    pub failed: u32,
    /// The number of saved documents, of one per client.
    pub entries: u32,
    /// The mean time of a client's four requests, in milliseconds.
    pub response_ms: f64,
}

impl PublishedRun {
    /// The published run with these numbers of servers and clients, if there is one.
    #[must_use]
    pub fn of(servers: u32, clients: u32) -> Option<Self> {
        let row = TABLE.iter().find(|row| (row.0, row.1) == (servers, clients))?;
        let &(servers, clients, failed, entries, response_ms) = row;
        Some(Self { servers, clients, failed, entries, response_ms })
    }
}

/// Servers, clients, failed requests, saved documents, response time. There is one run of each, so its
/// variance is unknown.
///
/// Sources: failures and documents are from the published table of the database test. Failures at 50 clients
/// and response times are from the file `example/stats_db.csv` in the project's repository, Spospider/distri.
/// For 3 servers and 50 clients, that file has 17 documents and the table has 50.
const TABLE: [(u32, u32, u32, u32, f64); 12] = [
    (1, 50, 0, 50, 2_016.1),
    (1, 500, 0, 500, 2_871.6),
    (1, 1000, 0, 1000, 7_891.4),
    (1, 2500, 3694, 2499, 26_293.2),
    (2, 50, 2, 47, 2_295.6),
    (2, 500, 178, 496, 16_658.9),
    (2, 1000, 453, 663, 19_974.9),
    (2, 2500, 5028, 136, 31_648.4),
    (3, 50, 0, 50, 2_299.8),
    (3, 500, 8, 497, 3_636.3),
    (3, 1000, 816, 723, 22_393.9),
    (3, 2500, 5220, 164, 41_088.3),
];

/// The mean time of a request in seconds, and the failed requests, in the published load test of `encrypt`.
///
/// Source: the file `example/stats_encrypt.csv` in the same repository.
pub(super) fn load_test(servers: u32, clients: usize) -> Option<(f64, u32)> {
    const BY_SERVERS: [[(f64, u32); 3]; 7] = [
        [(0.446, 0), (12.24, 0), (88.999, 6599)],
        [(0.560, 0), (27.18, 3), (103.8, 970)],
        [(0.734, 0), (24.80, 3), (117.0, 2172)],
        [(0.886, 0), (34.61, 2), (112.2, 2475)],
        [(0.960, 0), (40.61, 1), (142.3, 1583)],
        [(0.545, 547), (2.26, 9578), (5.15, 24_296)],
        [(0.449, 645), (2.24, 9533), (7.27, 24_566)],
    ];
    Some(BY_SERVERS.get(servers as usize - 1)?[[100, 1000, 2500].binary_search(&clients).ok()?])
}
