// The view of users and their grants, on the page of a cloud.

const GRANT_VERBS = { read: "read", write: "read and write", admin: "manage" };

async function usersView(place, service) {
  const read = async (from) => {
    const { users, next } = may(service, "read") ? await get("users", { from }) : { users: [session.user] };
    return { items: users, next };
  };
  if (place.search) {
    const contains = containing(place.search);
    const matches = (user) => contains(user.name, ...user.grants.map(grantText), ...user.keys.map((key) => key.id));
    const scan = await scanned(["users", place.search], { read, matches, identify: (user) => user.name });
    return searchResults(scan, "user", place, usersTable);
  }
  const { items, next } = await read(place.from);
  const total = may(service, "read") ? await totalReport(items.length, isOnlyPage(place, next), "user", ["users"], read)
    : note(`You see only yourself. Seeing other users needs the grant \`${service}:read\`.`);
  return [total, usersTable(items, withAdvice("No users yet.", may(service, "admin"), "Add one with `seedbed user add`.")), pager(place, next)];
}

const grantText = (grant) => `${GRANT_VERBS[grant.level]} ${grant.service}${grant.prefix ? `: ${scopeText(grant)}` : ""}`;

function userKeyText({ id, expires }) {
  if (!expires) return id;
  return `${id}, ${new Date(expires) < Date.now() ? "expired" : "until"} ${localTime(expires)}`;
}

function usersTable(users, ifEmpty) {
  return table(users, {
    user: (user) => user.name,
    may: (user) => user.grants.map(grantText).join("\n") || marked("soft", "only view shares"),
    "signs in with user key": (user) => user.keys.map(userKeyText).join("\n") || marked("soft", "none yet"),
    ...(users.some((user) => user.encryption_key) && {
      "public encryption key": (user) => user.encryption_key && folded(user.encryption_key),
    }),
  }, ifEmpty);
}

addView({ protocol: "access", title: "Users", draw: usersView, rank: 80, needsNoGrant: true, search: "Search users and their grants" });
