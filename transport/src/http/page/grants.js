// What the signed-in user may do. The nodes decide that; the page follows their rule to offer nothing in vain.

/**
 * Its `prefix` is the text of its names: `team` for that name and those below `team/`, `team/` or `team*` for all that begin so.
 * @typedef {{service: string, level: string, prefix: string}} Grant
 */

const LEVELS = ["read", "write", "admin"];

/**
 * A node may let anybody read, but changes need a key.
 * @returns {boolean}
 */
const isSignedIn = () => Boolean(sessionStorage.token);

/**
 * The name or the prefix of a grant, without a `*`.
 * @param {Grant} grant
 * @returns {string}
 */
const stemOf = ({ prefix }) => prefix.replace(/\*$/, "");

/**
 * @param {Grant} grant
 * @returns {boolean}
 */
const isExact = ({ prefix }) => /[^*/]$/.test(prefix);

/**
 * The names of a grant, as the commands write them.
 * @param {Grant} grant
 * @returns {string}
 */
const scopeText = ({ prefix }) => spelled(prefix);

/**
 * The user's grants for a service that have at least this level.
 * @param {string} service
 * @param {string} [level]
 * @returns {Grant[]}
 */
function grantsFor(service, level = "read") {
  return (session.user?.grants ?? []).filter((grant) => grant.service === service && LEVELS.indexOf(grant.level) >= LEVELS.indexOf(level));
}

/**
 * Whether the user may act at this level on the thing of this name, and list the names that begin with it. The empty name stands for
 * the whole service.
 * @param {string} service
 * @param {string} level
 * @param {string} [name]
 * @returns {boolean}
 */
function may(service, level, name = "") {
  const covers = (grant) => isExact(grant) ? `${name}/`.startsWith(`${grant.prefix}/`) : name.startsWith(stemOf(grant));
  return !session.user || grantsFor(service, level).some(covers);
}

/**
 * Whether the user may act at this level on some names of the service.
 * @param {string} service
 * @param {string} level
 * @returns {boolean}
 */
const mayAnywhere = (service, level) => !session.user || grantsFor(service, level).length > 0;
