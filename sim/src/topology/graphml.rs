//! Maps as GraphML text.

mod latency;
pub(crate) mod outline;

use std::borrow::Cow;

use roxmltree::{Document, Node, ParsingOptions};
use seedbed_contract::Duration;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::light::{FIBRE_KM_PER_S, Position};
use super::{LATENCY_MAX, LINKS_MAX, MapKeys, REGIONS_MAX, TopologyError, excerpt, malformed, name};
use latency::{LENGTHS, Sayings};

/// The maximum number of elements and texts of a document: a node of the Topology Zoo takes about twenty.
const XML_NODES_MAX: u32 = 1_000_000;
/// The longest tag: an XML parser compares its attributes pair by pair.
const TAG_MAX: usize = 1 << 16;
/// The maximum number of namespace declarations: each may be copied into every element below it.
const NAMESPACES_MAX: usize = 64;
/// The maximum number of keys: each may have a default for every node and link.
const KEYS_MAX: usize = 1_000;

/// What a GraphML text says about places and links.
#[derive(Debug)]
pub(super) struct Graph {
    pub(super) sites: Vec<Site>,
    pub(super) links: Vec<Link>,
    /// Where the latencies come from, in words.
    pub(super) source: String,
}

#[derive(Debug)]
pub(super) struct Site {
    pub(super) name: String,
    pub(super) position: Option<Position>,
    /// A point where links meet, and no place for a machine.
    pub(super) is_junction: bool,
}

#[derive(Debug)]
pub(super) struct Link {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) leads_back: bool,
    /// What the text says it takes.
    pub(super) given: Option<Duration>,
    /// Whether it says so in time, and not in length.
    pub(super) is_measured: bool,
}

pub(super) fn map(text: &str, keys: &MapKeys) -> Result<Graph, TopologyError> {
    parse(text, keys, |source| source.map(source.document.root_element()))
}

/// Lets `read` read a text that is XML, and has a graph.
fn parse<T>(
    text: &str,
    keys: &MapKeys,
    read: impl FnOnce(&Source<'_>) -> Result<T, TopologyError>,
) -> Result<T, TopologyError> {
    // A document type could define entities, of which nothing is needed here.
    let options =
        ParsingOptions { allow_dtd: false, nodes_limit: XML_NODES_MAX, ..ParsingOptions::default() };
    if !has_plain_tags(text) {
        return Err(malformed(
            1,
            1,
            "this is not a map: a tag is too long, or there are too many namespaces",
        ));
    }
    let plain = without_doctype(text);
    let document = Document::parse_with_options(&plain, options)
        .map_err(|error| malformed(error.pos().row, error.pos().col, format!("not XML: {error}")))?;
    let source = Source { document: &document, keys };
    let root = document.root_element();
    let has_graph = elements(root, "graph").next().is_some();
    match has_graph && root.tag_name().name() == "graphml" {
        true => read(&source),
        false => Err(source.wrong(root, "expected <graphml> with a <graph>")),
    }
}

/// The text with blanks in place of a document type that only names one, as older programs write it.
fn without_doctype(text: &str) -> Cow<'_, str> {
    const HEAD: usize = 1_000;
    let start = text.find("<!DOCTYPE").filter(|start| *start < HEAD);
    match start.and_then(|start| Some((start, start + text[start..].find('>')? + 1))) {
        Some((start, end)) if !text[start..end].contains('[') => {
            let blanks: String =
                text[start..end].chars().map(|sign| if sign == '\n' { sign } else { ' ' }).collect();
            Cow::Owned([&text[..start], &blanks, &text[end..]].concat())
        }
        _ => Cow::Borrowed(text),
    }
}

/// Whether all tags are short, and few declare namespaces. Texts between tags may be as long as they like.
fn has_plain_tags(text: &str) -> bool {
    let (mut namespaces, mut rest) = (0, text);
    while let Some(start) = rest.find('<') {
        rest = &rest[start..];
        let end = match () {
            () if rest.starts_with("<!--") => rest.find("-->"),
            () if rest.starts_with("<![CDATA[") => rest.find("]]>"),
            () => {
                let mut quote = None;
                let end = rest.bytes().position(|byte| {
                    match (quote, byte) {
                        (None, b'"' | b'\'') => quote = Some(byte),
                        (Some(open), _) if open == byte => quote = None,
                        _ => {}
                    }
                    quote.is_none() && byte == b'>'
                });
                let tag = &rest[..end.unwrap_or(rest.len())];
                namespaces += tag.matches("xmlns").count();
                if tag.len() > TAG_MAX || namespaces > NAMESPACES_MAX {
                    return false;
                }
                end
            }
        };
        // The parser says what is wrong with a tag without an end.
        let Some(end) = end else { return true };
        rest = &rest[end..];
    }
    true
}

/// What the text says of an element.
#[derive(Clone, Copy)]
struct Attribute<'a> {
    /// Its name, as the text writes it.
    title: &'a str,
    /// The element that says so.
    element: Node<'a, 'a>,
    text: &'a str,
}

/// The attributes of an element by lower-case name.
type Attributes<'a> = OrderedMap<String, Attribute<'a>>;

struct Source<'a> {
    document: &'a Document<'a>,
    keys: &'a MapKeys,
}

/// The attributes that the text declares.
struct Declared<'a> {
    /// Their names by key.
    titles: OrderedMap<&'a str, &'a str>,
    /// What holds for elements of a kind that do not say otherwise.
    defaults: Vec<(&'a str, Attribute<'a>)>,
}

impl<'a> Declared<'a> {
    fn new(root: Node<'a, 'a>) -> Self {
        let (mut titles, mut defaults) = (OrderedMap::new(), Vec::new());
        for key in elements(root, "key").take(KEYS_MAX) {
            let Some(id) = key.attribute("id") else { continue };
            let title = key.attribute("attr.name").unwrap_or(id);
            titles.insert(id, title);
            let default =
                elements(key, "default").next().and_then(|element| Some((element, element.text()?.trim())));
            if let Some((element, text)) = default {
                defaults.push((key.attribute("for").unwrap_or("all"), Attribute { title, element, text }));
            }
        }
        Self { titles, defaults }
    }

    /// What holds for elements of a kind that do not say otherwise.
    fn usual(&self, kind: &str) -> impl Iterator<Item = Attribute<'a>> {
        let usual = self.defaults.iter().filter(move |(known, _)| *known == kind || *known == "all");
        usual.map(|(_, attribute)| *attribute)
    }

    /// What an element itself says.
    fn own(&self, element: Node<'a, 'a>) -> impl Iterator<Item = Attribute<'a>> {
        elements(element, "data").filter_map(|data| {
            let title = *self.titles.get(data.attribute("key")?)?;
            Some(Attribute { title, element: data, text: data.text()?.trim() })
        })
    }

    fn of(&self, element: Node<'a, 'a>) -> Attributes<'a> {
        let all = self.usual(element.tag_name().name()).chain(self.own(element));
        all.map(|attribute| (attribute.title.to_ascii_lowercase(), attribute)).collect()
    }
}

impl<'a> Source<'a> {
    fn map(&self, root: Node<'a, 'a>) -> Result<Graph, TopologyError> {
        let declared = Declared::new(root);
        let inside = |name: &'static str| {
            let graphs = elements(root, "graph").flat_map(|graph| graph.descendants());
            graphs.filter(move |element| element.is_element() && element.tag_name().name() == name)
        };
        if let Some(hyperedge) = inside("hyperedge").next() {
            return Err(self.wrong(hyperedge, "hyperedges are not supported: link their ends to a node"));
        }
        let nodes: Vec<_> =
            inside("node").take(REGIONS_MAX + 1).map(|node| (node, declared.of(node))).collect();
        let (ids, sites) = self.sites(root, &nodes)?;
        let has_places = sites.iter().any(|site| site.position.is_some());
        let sayings = self.sayings(&declared, inside("edge"), has_places)?;
        let mut links = Vec::new();
        for edge in inside("edge") {
            if links.len() == LINKS_MAX {
                return Err(self.wrong(edge, format!("more than {LINKS_MAX} links")));
            }
            links.push(self.link(edge, &declared.of(edge), &ids, &sayings)?);
        }
        Ok(Graph { sites, links, source: sayings.source() })
    }

    /// The nodes in order, and where each id is among them.
    fn sites(
        &self,
        root: Node<'a, 'a>,
        nodes: &[(Node<'a, 'a>, Attributes<'a>)],
    ) -> Result<(OrderedMap<&'a str, usize>, Vec<Site>), TopologyError> {
        if nodes.is_empty() {
            let graph = elements(root, "graph").next().unwrap_or(root);
            return Err(self.wrong(graph, "the graph has no node"));
        }
        let is_junction = |node: Node<'a, 'a>, attributes: &Attributes<'a>| {
            // A group of yEd is a frame around its nodes.
            text(attributes, "hyperedge") == Some("1") || elements(node, "graph").next().is_some()
        };
        let (mut labels, mut ids) = (OrderedMap::<_, usize>::new(), OrderedMap::new());
        for (index, (node, attributes)) in nodes.iter().enumerate() {
            let id = node.attribute("id").ok_or_else(|| self.wrong(*node, "the node has no id"))?;
            if index == REGIONS_MAX {
                return Err(self.wrong(*node, format!("more than {REGIONS_MAX} nodes")));
            }
            if ids.insert(id, index).is_some() {
                return Err(self.wrong(*node, format!("a second node {:?}", excerpt(id))));
            }
            if !is_junction(*node, attributes) {
                *labels.entry(label(*node, attributes)).or_default() += 1;
            }
        }
        let mut names = OrderedSet::new();
        let mut sites = Vec::with_capacity(nodes.len());
        for (node, attributes) in nodes {
            let (id, is_junction) =
                (node.attribute("id").unwrap_or_default(), is_junction(*node, attributes));
            let own = match label(*node, attributes) {
                _ if is_junction => id.to_owned(),
                Some(label) if labels.get(&Some(label)) == Some(&1) => label.to_owned(),
                Some(label) => format!("{label} ({id})"),
                None => id.to_owned(),
            };
            if !is_junction {
                name(&own).map_err(|problem| self.wrong(*node, problem))?;
                if !names.insert(own.clone()) {
                    return Err(self.wrong(*node, format!("a second node would be named {own:?}")));
                }
            }
            sites.push(Site { name: own, position: self.position(attributes)?, is_junction });
        }
        Ok((ids, sites))
    }

    fn link(
        &self,
        edge: Node<'a, 'a>,
        attributes: &Attributes<'a>,
        ids: &OrderedMap<&str, usize>,
        sayings: &Sayings,
    ) -> Result<Link, TopologyError> {
        let end = |which| {
            let id =
                edge.attribute(which).ok_or_else(|| self.wrong(edge, format!("the edge has no {which}")))?;
            let known = ids.get(id).copied();
            known.ok_or_else(|| self.wrong(edge, format!("the {which} {:?} is not a node", excerpt(id))))
        };
        let (from, to) = (end("source")?, end("target")?);
        let measured = self.measured(edge, attributes, sayings)?;
        let given = if measured.is_some() { measured } else { self.length(attributes)? };
        Ok(Link { from, to, leads_back: !is_directed(edge), given, is_measured: measured.is_some() })
    }

    /// The time of light in a link whose length the text says.
    fn length(&self, attributes: &Attributes<'a>) -> Result<Option<Duration>, TopologyError> {
        let attribute = LENGTHS.into_iter().find_map(|name| attributes.get(name));
        let Some(Attribute { element, text, .. }) = attribute else { return Ok(None) };
        let longest = FIBRE_KM_PER_S * LATENCY_MAX.as_secs_f64();
        let kilometres = self.number(*element, text, 0.0, longest, "kilometres")?;
        Ok(Some(super::light::travel(kilometres)))
    }

    fn position(&self, attributes: &Attributes<'a>) -> Result<Option<Position>, TopologyError> {
        let (Some(north), Some(east)) = (attributes.get("latitude"), attributes.get("longitude")) else {
            return Ok(position_by_short_names(attributes));
        };
        let latitude = self.number(north.element, north.text, -90.0, 90.0, "degrees")?;
        let longitude = self.number(east.element, east.text, -180.0, 180.0, "degrees")?;
        Ok(Some(Position::new(latitude, longitude)))
    }

    fn number(
        &self,
        element: Node<'a, 'a>,
        text: &str,
        least: f64,
        most: f64,
        unit: &str,
    ) -> Result<f64, TopologyError> {
        text.parse().ok().filter(|number| (least..=most).contains(number)).ok_or_else(|| {
            let found = excerpt(text);
            self.wrong(element, format!("expected {unit} from {least} to {most}, found {found:?}"))
        })
    }

    fn wrong(&self, element: Node<'a, 'a>, problem: impl Into<String>) -> TopologyError {
        let place = self.document.text_pos_at(element.range().start);
        malformed(place.row, place.col, problem)
    }
}

/// The place that `lat` and `lon` name, unless they are not degrees: some collections put the pixels of a drawing there.
fn position_by_short_names(attributes: &Attributes<'_>) -> Option<Position> {
    let degrees = |names: &[&str], most: f64| {
        let number: f64 = names.iter().find_map(|name| text(attributes, name))?.parse().ok()?;
        (number.abs() <= most).then_some(number)
    };
    Some(Position::new(degrees(&["lat"], 90.0)?, degrees(&["lon", "long", "lng"], 180.0)?))
}

fn is_directed(edge: Node<'_, '_>) -> bool {
    match edge.attribute("directed") {
        Some(directed) => directed == "true",
        None => edge.ancestors().find_map(|graph| graph.attribute("edgedefault")) == Some("directed"),
    }
}

/// The children with this name, in any namespace.
fn elements<'a>(parent: Node<'a, 'a>, name: &'static str) -> impl Iterator<Item = Node<'a, 'a>> {
    parent.children().filter(move |child| child.is_element() && child.tag_name().name() == name)
}

fn text<'a>(attributes: &Attributes<'a>, name: &str) -> Option<&'a str> {
    attributes.get(name).map(|attribute| attribute.text).filter(|text| !text.is_empty())
}

/// What a node is called: in the Topology Zoo, by igraph and NetworkX, and in yEd.
fn label<'a>(node: Node<'a, 'a>, attributes: &Attributes<'a>) -> Option<&'a str> {
    text(attributes, "label").or_else(|| text(attributes, "name")).or_else(|| drawn(node, "NodeLabel"))
}

/// The text that yEd draws at a node or link.
fn drawn<'a>(element: Node<'a, 'a>, name: &'static str) -> Option<&'a str> {
    let drawing = elements(element, "data").flat_map(|data| data.descendants());
    let label = drawing.filter(|part| part.tag_name().name() == name).find_map(|label| label.text());
    label.map(str::trim).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests;
