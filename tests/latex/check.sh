#!/usr/bin/env bash
# Compiles documents that include several result folders. usage: check.sh SEEDBED
set -euo pipefail
seedbed=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

fail() {
    echo "error: $1" >&2
    tail -n 40 document.log >&2
    exit 1
}

# compile PREAMBLE BODY: leaves document.log, and the text of the pages in document.txt.
compile() {
    printf '\\documentclass{article}\\usepackage{booktabs,graphicx}%s\n\\begin{document}\n%s\n\\end{document}\n' "$1" "$2" >document.tex
    max_print_line=10000 pdflatex -interaction=nonstopmode -halt-on-error document.tex >/dev/null || fail "LaTeX has failed: $2"
    pdftotext document.pdf
}

cat >lan.toml <<'END'
protocol = "raft"
run = { duration = "10s", seeds = 2 }
sweep = [{ name = "nodes", key = "cluster.nodes", values = [3, 5] }]
chart = [{ name = "sent", kind = "bars", x = "nodes", y = "sent" }]
quick.run.duration = "2s"
END
"$seedbed" run lan.toml --out lan >/dev/null
"$seedbed" run lan.toml --out "far away" --set network.latency=40ms --label-prefix wan >/dev/null
# Its warning has the characters that TeX reads as commands.
"$seedbed" run lan.toml --out preview --quick \
    --set 'fault=[{ name = "50% #1 {\\x^^M", kind = "crash", target = "0", at = "1h" }]' >/dev/null

for files in figures pieces/figure-sent; do
    compile '\graphicspath{{preview/}{lan/}}' "\\input{lan/$files}\\input{far away/$files}"
    pictures=$(grep -oP '<use \K[^>]+' document.log | sed 's|pieces/\.\./||' | paste -sd ,)
    [ "$pictures" = "lan/charts/sent.pdf,far away/charts/sent.pdf" ] || fail "$files shows $pictures"
    ! grep 'seedbed Warning' document.log || fail "healthy results give a warning"
done

compile '\graphicspath{{lan/}}' '\input lan/figures'
grep -q 'may show the picture of another folder' document.log || fail "a search for the picture gives no warning"

compile '' '(\input{lan/pieces/number-sent-nodes-3})'
grep -qP '^\(\d[^()]*\d\)$' document.txt || fail "a number has spaces around it: $(cat document.txt)"

compile '' '$x = \input{lan/pieces/number-sent-nodes-3}$'

# The way to Word that the manual names.
printf '![Messages](lan/charts/sent.png)\n' >chapter.md
pandoc --fail-if-warnings chapter.md lan/pieces/table-results.md --output chapter.docx
python3 -m zipfile --list chapter.docx | grep -q 'word/media/.*png' || fail "the Word file has no picture"

compile '' '\input{lan/pieces/table-results}\input{preview/pieces/table-results}\input{preview/pieces/number-sent-nodes-3}'
for warning in 'tab:lan-results is used twice' '(table-results.tex): this is a preview' '(number-sent-nodes-3.tex): .*50'; do
    grep -q "seedbed Warning: .*$warning" document.log || fail "LaTeX does not print: $warning"
done
[ "$(grep -ci preview document.txt)" = 2 ] || fail "the pages do not mark the preview"

# A lower bound lies on the upper edge of its frame, and its mark stands above it.
cat >bound.toml <<'END'
protocol = "documents"
run = { duration = "30s", seeds = 1 }
workload = { kind = "constant", every = "1s", count = 1, command = { field = 'register', puts = 0.0, updates = 1.0 } }
sweep = [{ name = "sync", key = "disk.sync", values = ["1s", "20s"] }]
chart = [{ name = "latency", kind = "line", x = "sync", y = "latency_ms in s" }]
END
"$seedbed" run bound.toml --out bound >/dev/null
pdftotext -bbox bound/charts/latency.pdf bound.html
grep -qP 'yMin="\d[^>]*>≥' bound.html || fail "the mark of a lower bound is cut off: $(cat bound.html)"
echo "The documents include the right pictures, and print their warnings."
