//! Generators against their definitions, figures against petgraph, and one graph in all formats.

use petgraph::algo::{connected_components, dijkstra};
use petgraph::graph::UnGraph;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use seedbed_contract::{NodeId, Overlay};

use super::*;

fn lists(overlay: &Overlay) -> Vec<Vec<u32>> {
    (0..overlay.nodes())
        .map(|node| overlay.neighbours(NodeId(node)).iter().map(|it| it.0).collect())
        .collect()
}

/// The mean share of the pairs of a node's neighbours that are neighbours themselves.
fn clustering(overlay: &Overlay) -> f64 {
    let lists = lists(overlay);
    let share = |own: &Vec<u32>| {
        let linked =
            own.iter().flat_map(|one| lists[*one as usize].iter().filter(|other| own.contains(other)));
        linked.count() as f64 / (own.len() * (own.len() - 1)).max(1) as f64
    };
    lists.iter().map(share).sum::<f64>() / lists.len() as f64
}

#[test]
fn regular_graphs_have_their_textbook_figures() {
    let grid = |columns, is_torus| Generator::Grid { columns, is_torus };
    for (generator, nodes, links, degrees, diameter) in [
        (Generator::Ring { degree: 2 }, 101, 101, [2, 2], 50),
        (Generator::Ring { degree: 6 }, 100, 300, [6, 6], 17),
        (grid(10, false), 70, 9 * 7 + 6 * 10, [2, 4], 15),
        (grid(3, false), 7, 8, [1, 3], 4),
        (grid(10, true), 70, 140, [4, 4], 8),
        (Generator::Tree { children: 2 }, 127, 126, [1, 3], 12),
        (Generator::Tree { children: 200 }, 127, 126, [1, 126], 2),
    ] {
        let overlay = generator.draw(nodes, 0);
        let figures = Figures::of(&overlay);
        let found =
            (overlay.links(), [figures.degree_min, figures.degree_max], figures.diameter, figures.components);
        assert_eq!(found, (links, degrees, Diameter::Exactly(diameter), 1), "{generator:?}");
    }
}

#[test]
fn a_regular_graph_is_not_taken_for_a_ring() {
    // A single search would stay in the larger part, which has the shorter paths.
    let ring = Generator::Ring { degree: 4 }.draw(40, 0);
    let random = Generator::RandomRegular { degree: 4 }.draw(60, 0);
    let mut links = Vec::new();
    for (part, first) in [(&random, 0), (&ring, 60)] {
        for (node, own) in (first..).zip(lists(part)) {
            links.extend(own.into_iter().map(|other| [NodeId(node), NodeId(first + other)]));
        }
    }
    assert_eq!(Figures::of(&Overlay::new(100, &links)).diameter, Diameter::Exactly(10));
}

#[test]
fn a_large_overlay_has_a_lower_bound_for_its_diameter() {
    let line = Generator::Tree { children: 1 }.draw(EXACT_DIAMETER_NODES_MAX + 1, 0);
    assert_eq!(Figures::of(&line).diameter, Diameter::AtLeast(EXACT_DIAMETER_NODES_MAX));
}

#[test]
fn random_regular_graphs_exist_for_every_possible_degree() {
    for nodes in 2..16 {
        for degree in (1..nodes).filter(|degree| degree * nodes % 2 == 0) {
            let overlay = Generator::RandomRegular { degree }.draw(nodes, nodes.into());
            assert!(
                lists(&overlay).iter().all(|own| own.len() == degree as usize),
                "{nodes} nodes, degree {degree}"
            );
        }
    }
    let draw = |seed| Generator::RandomRegular { degree: 8 }.draw(500, seed);
    assert!(draw(1) == draw(1) && draw(1) != draw(2));
    assert!(clustering(&draw(1)) < 0.03);
}

#[test]
fn erdos_renyi_has_binomial_links_and_its_giant_component() {
    let draw = |nodes, probability| Generator::ErdosRenyi { probability }.draw(nodes, 1);
    assert_eq!([draw(30, 0.0).links(), draw(30, 1.0).links()], [0, 435]);
    let overlay = draw(20_001, 2.0 / 20_000.0);
    // The standard deviation of the links is 141.
    assert!(overlay.links().abs_diff(20_001) < 600, "{overlay:?}");
    // With a mean degree of 2, the share s of the largest component solves s = 1 - exp(-2s).
    let share = f64::from(Figures::of(&overlay).largest_component) / 20_001.0;
    assert!((share - 0.7968).abs() < 0.02, "{share}");
}

#[test]
fn barabasi_albert_has_a_cubic_tail() {
    let overlay = Generator::BarabasiAlbert { links: 3 }.draw(30_000, 1);
    assert_eq!(overlay.links(), 3 * 30_000 - 6);
    let lists = lists(&overlay);
    // With m links for each node, the share of nodes with a degree of k or more tends to m(m + 1) / (k(k + 1)).
    for degree in [3, 4, 8, 20] {
        let share = lists.iter().filter(|own| own.len() >= degree).count() as f64 / 30_000.0;
        let expected = 12.0 / (degree * (degree + 1)) as f64;
        assert!((share / expected - 1.0).abs() < 0.1, "degree {degree}: {share} for {expected}");
    }
}

#[test]
fn watts_strogatz_keeps_its_links_and_loses_its_triangles() {
    for rewire in [0.0, 0.1, 0.3] {
        let overlay = Generator::WattsStrogatz { degree: 10, rewire }.draw(2_000, 1);
        assert_eq!(overlay.links(), 10_000);
        // The ring has 3(k - 2) / 4(k - 1), and a triangle stays if its three links do.
        let expected = 2.0 / 3.0 * (1.0 - rewire) * (1.0 - rewire) * (1.0 - rewire);
        assert!((clustering(&overlay) - expected).abs() < 0.025, "{rewire}: {}", clustering(&overlay));
    }
    assert_eq!(Generator::WattsStrogatz { degree: 4, rewire: 1.0 }.draw(5, 1).links(), 10);
}

#[test]
fn impossible_and_huge_overlays_are_refused() {
    for (generator, nodes, reason) in [
        (Generator::Ring { degree: 3 }, 9, "must be even"),
        (Generator::Ring { degree: 4 }, 4, "more than the 4 nodes"),
        (Generator::RandomRegular { degree: 3 }, 9, "cannot all have 3"),
        (Generator::BarabasiAlbert { links: 5 }, 5, "more than the 5 nodes"),
        (Generator::Grid { columns: 4, is_torus: true }, 9, "full rows"),
        (Generator::ErdosRenyi { probability: 1.5 }, 9, "the 8 other nodes"),
        (Generator::ErdosRenyi { probability: 0.5 }, 1_000_000, "at most 50000000"),
    ] {
        assert!(generator.check(nodes).unwrap_err().contains(reason), "{generator:?}");
    }
}

fn read(text: &str, nodes: u32, names: &[&str]) -> Result<Vec<Vec<u32>>, String> {
    let names: Vec<String> = names.iter().map(|name| (*name).into()).collect();
    Ok(lists(&GraphFile::parse(text)?.overlay(nodes, &names)?))
}

#[test]
fn all_formats_give_the_same_graph() {
    // Node 1 is the middle of a star, and node 4 is alone.
    let star = [vec![1], vec![0, 2, 3], vec![1], vec![1], vec![]];
    for text in [
        "1 2\n1 3\n0 1\n4\n",
        "\u{feff}# Nodes: 5\r\n20\t10\r\n10\t20\r\n20\t100\r\n20\t30\r\n200\t200\r\n",
        "Source,Target,Weight\n\"Oslo, NO\",New York,0.5\nNew York,Rome,2\nNew York,Lima,1\nBern,,\n",
        "0 1 {}\n1 2 {'weight': 4, 'colour': 'red'}\n1 3 {}\n4\n",
        "/* {x} */ strict graph \"g\" { node [shape=box]; rankdir=LR\n a:n--b [label=\"a \\\"]\\\" b\"];\n\
         \"b\":\"p\":w -- subgraph s { c [label=<<b>c</b>>] d } // e -- a\n e }",
        "graph {\n graph [rankdir=LR];\n a, a -- b; b -- c, d; e }",
        "graph [ node [ id 0 label \"1\" ] node [ id 1 label \"0\" ] node [ id 2 label \"2\" ] node [ id 3 label \"3\" ]\n\
         node [ id 4 label \"4\" ] edge [ source 0 target 1 ] edge [ source 0 target 2 ] edge [ source 0 target 3 ] ]",
        "graph [ node [ id 4 ] node [ id 1 ] node [ id 0 ] node [ id 2 ] node [ id 3 ]\n\
         edge [ source 0 target 1 ] edge [ source 2 target 1 ] edge [ source 1 target 3 ] ]",
        "<?xml version='1.0'?><graphml xmlns='http://graphml.graphdrawing.org/xmlns'><graph edgedefault='undirected'>\
         <node id='n1'/><node id='n0'/><node id='n2'/><node id='n3'/><node id='n10'/>\
         <edge source='n0' target='n1'/><edge source='n1' target='n2'/><edge source='n3' target='n1'/></graph></graphml>",
    ] {
        assert_eq!(read(text, 5, &[]), Ok(star.to_vec()), "{text}");
        assert!(!GraphFile::parse(text).unwrap().is_directed(), "{text}");
    }
    for text in
        ["digraph { a -> b }", "graph [ directed 1 node [ id 0 ] node [ id 1 ] edge [ source 0 target 1 ] ]"]
    {
        assert!(GraphFile::parse(text).unwrap().is_directed(), "{text}");
    }
}

#[test]
fn nodes_find_their_namesakes() {
    assert_eq!(read("hub x\nhub y\n", 3, &["x", "y", "hub"]), Ok(vec![vec![2], vec![2], vec![0, 1]]));
    let labelled = "graph [ node [ id 0 label \"y\" ] node [ id 1 label \"x\" ] node [ id 2 label \"z\" ] \
                    edge [ source 0 target 2 ] ]";
    assert_eq!(read(labelled, 3, &["x", "y", "z"]), Ok(vec![vec![], vec![2], vec![1]]));
    assert_eq!(read("hub x\nhub y\n", 3, &["other"]), Ok(vec![vec![1, 2], vec![0], vec![0]]));
}

#[test]
fn files_that_could_be_misread_are_refused() {
    let deep = format!("graph {}", "{".repeat(100));
    for (text, error) in [
        ("0 1\n1 2\n2 3\n", "the file has 4 nodes, but `cluster.nodes` is 3"),
        ("0 1 2\n1 2\n", "line 2, column 1: 2 cells after lines with 3, expected one edge on each line"),
        ("0 1 2\n1\n2\n", "line 1, column 1: this may be an adjacency list"),
        ("a,b\n,c\n", "line 2, column 1: the first cell is empty, expected a node"),
        ("a b\nb x\n", "`cluster.names` has the names of some nodes of the file, but not \"b\""),
        ("graph {\na -> b }", "line 2, column 1: `->`, expected a node, and `--` between nodes"),
        ("graph { a -- b", "line 1, column 1: the text ends, expected a node or `}`"),
        (&deep, "line 1, column 1: `{`, expected at most 64 subgraphs within each other"),
    ] {
        let found = read(text, 3, &["x"]).unwrap_err();
        assert!(found.starts_with(error), "{found}");
    }
}

#[test]
fn the_files_of_other_tools_give_their_graph() {
    let path = vec![vec![1], vec![0, 2], vec![1, 3], vec![2]];
    for text in [
        "edge ID,source,target\n0,1,2\n1,2,3\n2,3,4\n",
        "weight;Target;Source\n0,5;2;1\n7;3;2\n7;4;3\n",
        ",source,target\n0,1,2\n1,2,3\n2,3,4\n",
        "\tsource\ttarget\n0\t1\t2\n1\t2\t3\n2\t3\t4\n",
        ",0,1\n0,1,2\n1,2,3\n2,3,4\n",
        "\"V1\" \"V2\"\n\"1\" 5 6\n\"2\" 6 7\n\"3\" 7 8\n",
        "V1,V2\nAda,Bob\nBob,Victor\nVictor,Eve\n",
        "left,right\n1,2\n2,3\n3,4\n",
        "Our network\n\n:START_ID,:TYPE,:END_ID\n1,KNOWS,2\n2,KNOWS,3\n3,KNOWS,4\n",
        "# time src dst\n20 1 2\n20 2 3\n40 3 4\n",
        "peer#1,peer#2\npeer#2,peer#3 # slow\npeer#3,peer#4\n",
        "node1 node2\nnode2 node3\nnode3 node4\n",
        "A B\nB C\nC D\n",
        "%%MatrixMarket matrix coordinate real symmetric\n% a path\n4 4 3\n2 1 .5\n3 2 1\n4 3 1\n",
        "*Vertices 4\n1 \"a b\"\n*Arcs\n*Edges\n1 2 0.5\n*Edgeslist\n3 2 4\n",
        "c a path\np edge 4 3\ne 1 2\ne 2 3\ne 3 4\n",
    ] {
        assert_eq!(read(text, 4, &[]).as_ref(), Ok(&path), "{text}");
    }
    assert_eq!(read("% bip unweighted\n1 1\n2 1\n", 3, &[]), Ok(vec![vec![2], vec![2], vec![0, 1]]));
}

#[test]
fn other_formats_do_not_pass_for_lists_of_edges() {
    for (text, cause) in [
        ("1 -> 2\n2 -> 3\n", "an arrow"),
        ("user_id,item_id\n1,1\n2,1\n2,2\n", "two kinds of nodes"),
        ("1-2\n2-3\n", "one node without a link"),
        ("1,2\n2,3\n3 4\n", "several numbers"),
        ("3 2\n3 1\n1 2\n", "count the nodes or links"),
        ("3\n0 1\n1 2\n", "count the nodes or links"),
        ("0 1\n1 {}\n1 1\n2 {}\n2 0\n", "multiline adjacency list"),
        ("0 1 0\n1 0 1\n0 1 0\n", "adjacency matrix"),
        (",a,b,c\na,0,1,0\nb,1,0,1\nc,0,1,0\n", "adjacency matrix"),
        ("1: 2\n2: 3\n", "adjacency list"),
        ("(0, 1)\n(1, 2)\n", "tuple"),
        ("1 a\n2 b\n#\n1 2\n", "Trivial Graph Format"),
        ("a pp b\na pp c\nb pp c\n", "third column"),
        ("20 5 6\n20 6 7\n40 7 5\n", "third column"),
        ("source,target\n1,2.0\n2,3.0\n", "two spellings"),
        ("source,target\n1,2\n2,NA\n", "missing value"),
        ("person,friend\nAda,Bob\nBob,Eve\n", "titles or an edge"),
        ("{\"nodes\": []}", "JSON"),
        ("%%MatrixMarket matrix coordinate pattern general\n2 3 1\n1 3\n", "square matrix"),
        ("%%MatrixMarket matrix coordinate pattern general\n3 3 2\n1 3\n", "declares 2 links"),
    ] {
        let error = GraphFile::parse(text).expect_err(text);
        assert!(error.contains(cause), "{text}: {error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn components_and_diameter_are_those_of_petgraph(nodes in 2_u32..150, degree in 0.5..4.0, seed: u64) {
        let probability = f64::min(degree / f64::from(nodes), 1.0);
        let overlay = Generator::ErdosRenyi { probability }.draw(nodes, seed);
        let mut graph = UnGraph::<(), ()>::default();
        (0..nodes).for_each(|_| _ = graph.add_node(()));
        for (node, own) in (0_u32..).zip(lists(&overlay)) {
            graph.extend_with_edges(own.into_iter().map(|other| (node, other)));
        }
        let distances = graph.node_indices().flat_map(|node| dijkstra(&graph, node, None, |_| 1).into_values());
        let figures = Figures::of(&overlay);
        prop_assert_eq!(figures.diameter, Diameter::Exactly(distances.max().unwrap()));
        prop_assert_eq!(figures.components as usize, connected_components(&graph));
    }

    #[test]
    fn any_text_is_a_graph_or_an_error(rest in "[-a1>:\"\\\\<&;,{}\\[\\] \nü#]{0,30}") {
        for head in ["", "graph {", "digraph{a", "graph [ node [ id 0 label "] {
            let text = format!("{head}{rest}");
            prop_assert!(GraphFile::parse(&text).err().is_none_or(|error| error.starts_with("line ")), "{text}");
        }
    }
}

#[test]
fn a_weight_of_zero_raises_a_doubt() {
    let file = GraphFile::parse("source,target,weight\n1,2,1\n1,3,0\n").expect("a list of edges");
    assert_eq!(file.reading().doubts.len(), 1);
}
