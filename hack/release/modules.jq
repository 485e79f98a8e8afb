# modules lists the third-party modules in an array of "go version -m -json" results.
def modules:
  [.[] | (.Main, .Deps[]?) | select(.Path | startswith("github.com/kluster-project/") | not) | .Replace // .]
  | map(select(.Version // "" | startswith("v")) | {Path, Version})
  | unique;
