# `make` runs what has changed, and builds build/chapter.pdf. See docs/simulate/thesis.md.
SEEDBED ?= cargo run --quiet --profile quick -p seedbed-cores --
EXPERIMENTS = scheduling elections sync storage

.PHONY: chapter clean $(EXPERIMENTS)

# The second pass resolves the references.
chapter: $(EXPERIMENTS)
	pdflatex -interaction=nonstopmode -halt-on-error -output-directory=build chapter.tex
	pdflatex -interaction=nonstopmode -halt-on-error -output-directory=build chapter.tex

# Seedbed itself knows which runs an edit has changed, so make always asks it.
$(EXPERIMENTS):
	$(SEEDBED) run $@.toml --out build/$@ --reuse build/$@

clean:
	rm -rf build
