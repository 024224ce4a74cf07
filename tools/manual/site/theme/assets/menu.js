// On a phone the menu covers the page, so a jump to a heading closes it.
addEventListener('hashchange', () => {
  /** @type {HTMLInputElement} */ (document.getElementById('__drawer')).checked = false;
});
