// The Chinese console adds ?lang=zh to a link to an English page. A translated section then opens in Chinese.
if (location.search === '?lang=zh') {
  const heading = location.hash ? document.getElementById(location.hash.slice(1)) : document.querySelector('h1');
  if (heading?.dataset.chinese) location.replace(heading.dataset.chinese);
}
