// Orders the hits of mdBook's search. By itself, mdBook scores single words in single sections. It knows no phrases, drops words such
// as those of "at least once", and lets the short sections of a long reference page fill the list.
//
// This ranks whole pages by BM25 (Robertson and Zaragoza, "The Probabilistic Relevance Framework", 2009), and shows the best section
// of each. The places that the subject index names for the query come first. `tests/site/browse.py` tries it.

/* global elasticlunr */
(() => {
    "use strict";

    // BM25's k1 and b: how long repetitions add to a score, and how much the length of a text takes from it.
    const SATURATION = 2;
    const LENGTH_PENALTY = 0.5;
    // For how many matches in the text one counts in a term of the subject index, in a heading, and in the title of a page.
    const SUBJECT_WEIGHT = 2;
    const HEADING_WEIGHT = 4;
    const TITLE_WEIGHT = 12;
    // The whole query counts for more than its scattered words.
    const PHRASE_WEIGHT = 2;
    // The beginning of a word finds what is not typed to its end, and forms that the stemmer misses.
    const PREFIX_WEIGHT = 0.5;
    // Shorter words would match across unrelated ones: "into" in "log in to".
    const COMPOUND_LETTERS_MIN = 6;
    // The first that matches applies. Pages that mention everything rank below those that explain one topic.
    const PAGE_WEIGHTS = [
        { path: /^(index\.|api\.|repository\/|reference\/library\.|internals\/(benchmarks|architecture)\.)/, weight: 0.5 },
        { path: /^(internals\/|reference\/(commands|glossary)\.)/, weight: 0.75 },
        { path: /^cores\//, weight: 1.1 },
        { path: /^/, weight: 1 },
    ];

    let pages;
    elasticlunr.Index.prototype.search = function (query) {
        pages ??= readPages(this.documentStore.docs, window.search.doc_urls);
        const patterns = patternsOf(query).map(pattern => ({ ...pattern, weight: pattern.weight * rarity(pattern) }));
        const subject = stems(query).join("");
        const indexed = [];
        const others = [];
        for (const page of ranked(pages, patterns)) {
            const section = page.sections.find(section => section.subjects.includes(subject));
            if (section) {
                indexed.push(section.hit);
            } else {
                others.push(ranked(page.sections, patterns)[0].hit);
            }
        }
        return [...indexed, ...others];
    };

    // Pages and sections have the same form: a weight, and fields whose texts are stems between spaces.
    function readPages(docs, urls) {
        const byPath = new Map();
        for (const [ref, doc] of Object.entries(docs)) {
            const path = urls[ref].split("#")[0];
            const isFirst = !byPath.has(path);
            if (isFirst) {
                byPath.set(path, { weight: PAGE_WEIGHTS.find(rule => rule.path.test(path)).weight, fields: [], sections: [] });
            }
            const places = isFirst ? [path, urls[ref]] : [urls[ref]];
            const terms = places.flatMap(place => window.subjects[place] ?? []).map(stems);
            const subjects = terms.map(term => term.join(""));
            const fields = [
                { text: ` ${stems(doc.title).join(" ")} `, weight: isFirst ? TITLE_WEIGHT : HEADING_WEIGHT },
                { text: ` ${stems(doc.body).join(" ")} `, weight: 1 },
                ...terms.map(term => ({ text: ` ${term.join(" ")} `, weight: SUBJECT_WEIGHT })),
            ];
            byPath.get(path).fields.push(...fields);
            byPath.get(path).sections.push({ weight: 1, fields, subjects, hit: { ref, doc } });
        }
        return [...byPath.values()];
    }

    // `pre_vote` and "pre-vote" are the same two words. Accents do not count, nor does British or American spelling.
    const knownStems = new Map();
    function stems(text) {
        const plain = text.toLowerCase().normalize("NFD").replace(/\p{M}/gu, "");
        return (plain.match(/[\p{L}\p{N}]+/gu) ?? []).map(word => {
            if (!knownStems.has(word)) {
                const american = word.replace(/(?<=...)is(?=e|ing|ation|ab)/, "iz").replace(/(?<=...)our/, "or");
                knownStems.set(word, elasticlunr.stemmer(american));
            }
            return knownStems.get(word);
        });
    }

    // Stems have only letters and digits, so they need no escaping.
    function patternsOf(query) {
        const words = stems(query);
        if (words.length === 0) {
            return [];
        }
        // "Prevote" finds "pre-vote", and "fail over" finds "failover".
        const letters = [...words.join("")];
        const phrase = (letters.length >= COMPOUND_LETTERS_MIN ? letters : words).join(" ?");
        const pattern = (source, weight) => ({ regex: new RegExp(source, "gu"), weight });
        return [
            pattern(` ${phrase}(?= )`, PHRASE_WEIGHT),
            pattern(` ${phrase}`, PREFIX_WEIGHT),
            ...words.map(word => pattern(` ${word}(?= )`, 1)),
        ];
    }

    // The inverse document frequency.
    function rarity(pattern) {
        const matching = pages.filter(page => frequency(page, pattern) > 0).length;
        return Math.log(1 + (pages.length - matching + 0.5) / (matching + 0.5));
    }

    // The pages or sections that match, the best first.
    function ranked(parts, patterns) {
        const length = part => sum(part.fields, field => field.text.length);
        const meanLength = sum(parts, length) / parts.length;
        const scored = parts.map(part => {
            const damping = SATURATION * (1 - LENGTH_PENALTY + (LENGTH_PENALTY * length(part)) / meanLength);
            const score = sum(patterns, pattern => {
                const matches = frequency(part, pattern);
                return (pattern.weight * matches) / (matches + damping);
            });
            return { part, score: part.weight * score };
        });
        return scored.filter(({ score }) => score > 0).sort((a, b) => b.score - a.score).map(({ part }) => part);
    }

    function frequency(part, pattern) {
        return sum(part.fields, field => field.weight * (field.text.match(pattern.regex)?.length ?? 0));
    }

    function sum(items, valueOf) {
        return items.reduce((total, item) => total + valueOf(item), 0);
    }
})();
