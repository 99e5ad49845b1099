// The view of users and their grants, on the page of a cloud.

async function usersView(place, service) {
  const { users, next } = may(service, "read") ? await get("users", { from: place.from }) : { users: [session.user] };
  const grant = ({ service, level, prefix }) => [service, level, prefix].filter(Boolean).join(":");
  return [
    heading("Users"),
    table(users, {
      user: (user) => user.name,
      number: (user) => user.number,
      grants: (user) => user.grants.map(grant).join("\n"),
      keys: (user) => user.keys.map((key) => key.id + (key.expires ? ` until ${localTime(key.expires)}` : "")).join("\n"),
      "encryption key": (user) => user.encryption_key && folded(user.encryption_key),
    }, "No users yet. Add one with: seedbed user add"),
    pager(place, next),
  ];
}

addView({ protocol: "access", title: "Users", draw: usersView, rank: 80, needsNoGrant: true });
