// Changes of many files. The page makes them file by file, so it tells their progress, and warns before the tab is left.

// The page leaves larger changes to the commands.
const BATCH_FILES_MAX = 10000;
let runningBatches = 0;

class Batch {
  changed = 0;
  failed = 0;
  /** @type {string | undefined} */
  firstProblem;
  isStoreFailing = false;
  signOutsBefore = signOuts;

  /**
   * @param {{name: string}[]} files All files of the change.
   * @param {string} doing Such as "Deleting".
   * @param {string} done Such as "Deleted".
   */
  constructor(files, doing, done) {
    Object.assign(this, { files, doing, done });
  }

  get isSignedOut() {
    return signOuts !== this.signOutsBefore;
  }

  get hasStopped() {
    return this.isStoreFailing || this.isSignedOut;
  }

  /**
   * Changes one file after another. It continues after a file is refused, but not if the store fails.
   * @template {{name: string}} Item
   * @param {Item[]} files
   * @param {(file: Item) => Promise<unknown>} change Resolves to false for a file that it leaves out.
   */
  async changeEach(files, change) {
    runningBatches += 1;
    for (const [nth, file] of files.entries()) {
      if (this.hasStopped) break;
      tellOutcome(`${this.doing} ${quoted(file.name)}${files.length > 1 ? `, ${count(nth + 1)} of ${count(files.length)}` : ""}…`);
      try {
        if (await change(file) !== false) this.changed += 1;
      } catch (error) {
        this.failed += 1;
        this.firstProblem ??= `${this.doing} ${quoted(file.name)} failed. ${explained(error)}`;
        this.isStoreFailing = !error.status || error.status >= 500;
      }
    }
    runningBatches -= 1;
  }

  /**
   * Tells the outcome, which is green only if every file was changed.
   * @param {string} [remark] About the files that were left out.
   */
  finish(remark = "") {
    if (this.isSignedOut) return;
    const { files, changed, failed, done } = this;
    const isWhole = changed === files.length;
    const extent = !changed ? "nothing" : !isWhole ? `${count(changed)} of ${counted(files.length, "file")}`
      : changed === 1 ? quoted(files[0].name) : counted(changed, "file");
    const sentences = [`${done} ${extent}.`, remark, this.firstProblem, failed > 1 && `${counted(failed - 1, "other file")} failed, too.`];
    tellOutcome(sentences.filter(Boolean).join(" "), failed ? "bad" : isWhole && changed ? "good" : "wait");
    showChange();
  }
}

addEventListener("beforeunload", (event) => runningBatches > 0 && event.preventDefault());
