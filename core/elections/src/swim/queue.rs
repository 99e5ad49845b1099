//! The news that a node still passes on.

use std::cmp::Reverse;

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use serde::Serialize;

use super::News;

/// The latest news of each member, until they were sent often enough.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Queue {
    items: OrderedMap<NodeId, Item>,
    /// The number of news so far.
    count: u64,
}

#[derive(Clone, Debug, Serialize)]
struct Item {
    news: News,
    /// How often this node has sent them.
    sent: u32,
    /// Their number in the order of arrival.
    number: u64,
}

impl Queue {
    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Adds news. They replace older ones of the same member.
    pub(super) fn add(&mut self, news: News) {
        self.count += 1;
        self.items.insert(news.about, Item { news, sent: 0, number: self.count });
    }

    /// Moves up to `count` news into a message: first those that were sent least often, and of these the latest.
    /// News that were sent `transmissions` times leave the queue.
    pub(super) fn take(&mut self, count: usize, transmissions: u32, message: &mut Vec<News>) {
        let mut order: Vec<_> =
            self.items.iter().map(|(about, item)| (item.sent, Reverse(item.number), *about)).collect();
        order.sort_unstable();
        for (_, _, about) in order.into_iter().take(count) {
            let Some(item) = self.items.get_mut(&about) else { continue };
            message.push(item.news);
            item.sent += 1;
            if item.sent >= transmissions {
                self.items.remove(&about);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::swim::Standing;

    #[test]
    fn news_are_sent_so_many_times_and_those_least_sent_come_first() {
        let mut queue = Queue::default();
        let news =
            |about| News { about: NodeId(about), incarnation: 0, standing: Standing::Dead, by: NodeId(0) };
        [1, 2, 3].into_iter().for_each(|about| queue.add(news(about)));
        let mut sent = Vec::new();
        while !queue.is_empty() {
            let mut message = Vec::new();
            queue.take(2, 2, &mut message);
            sent.push(message.into_iter().map(|news| news.about.0).collect::<Vec<_>>());
        }
        assert_eq!(sent, [vec![3, 2], vec![1, 3], vec![2, 1]]);
    }
}
