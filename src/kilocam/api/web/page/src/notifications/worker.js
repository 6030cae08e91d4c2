// The service worker: shows push messages, and opens their moment. It caches nothing.
addEventListener("install", () => skipWaiting());

addEventListener("push", (event) => {
  const { title, body, link, picture, tag } = event.data.json();
  event.waitUntil(
    registration.showNotification(title, { body, tag, image: picture || undefined, data: link }),
  );
});

addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(clients.openWindow(event.notification.data));
});
