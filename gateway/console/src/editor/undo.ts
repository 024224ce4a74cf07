/** The editor's earlier texts. A browser forgets its own as soon as a completion or the builder sets the text. */
const PAUSE_MS = 500;

export interface Version {
  text: string;
  caret: number;
}

export class UndoList {
  private versions: Version[] = [];
  private at = -1;
  private typedAt = 0;

  /** Typing without a pause makes one version. */
  add(version: Version, isTyped: boolean): void {
    if (version.text === this.versions[this.at]?.text) return;
    if (!isTyped || Date.now() - this.typedAt > PAUSE_MS) this.at++;
    this.versions.splice(this.at, Infinity, version);
    this.typedAt = isTyped ? Date.now() : 0;
  }

  move(step: -1 | 1): Version | undefined {
    const version = this.versions[this.at + step];
    if (version) this.at += step;
    this.typedAt = 0;
    return version;
  }
}
